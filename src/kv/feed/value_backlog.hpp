// The keys that a watch with values has yet to read and deliver.
#pragma once

#include "kv/feed/feed_cursor.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

/// Holds names and dots, never values. It is filled by one step of a watch, which bounds it, then
/// sealed, and emptied in batches before it is filled again. Pure.
class ValueBacklog {
 public:
  /// Of one batch. Its first event is delivered whatever its size.
  static constexpr std::size_t batch_events_max = 256;
  static constexpr std::size_t batch_bytes_max = std::size_t{4} << 20;

  struct Entry {
    std::string key;
    ring::Arc arc = 0;
    std::uint64_t bytes = 0;  ///< Of its values when the change was found.
    DotSet dots{};            ///< The writes that changed it.
    /// If a listing found the key: PartialListing::since and position for resuming at it.
    std::shared_ptr<const DotSet> listed_since{};
    std::string position{};
  };

  /// Changes of one key are merged. Listed keys come in the order of their listing. Not sealed.
  void add(Entry entry);
  /// Fixes the order of delivery. If one batch cannot take all keys, `random` chooses the first: a
  /// long poll takes only one batch, and the same busy keys must not fill it every time.
  void seal(std::uint64_t random);
  bool sealed() const { return sealed_; }

  bool empty() const { return size() == 0; }
  std::size_t size() const { return entries_.size() - next_; }
  /// Whether a key that a listing found is still to be delivered.
  bool has_listed_keys() const;
  /// The next keys, up to `count` and `bytes`, but at least one. Sealed.
  std::span<const Entry> peek(std::size_t count, std::uint64_t bytes) const;
  /// The first key was delivered. The last pop() unseals the backlog.
  void pop();

  /// Moves `cursor`, which includes all keys that were added, back before those that remain.
  void rewind(FeedCursor& cursor) const;

 private:
  std::vector<Entry> entries_;
  std::size_t next_ = 0;
  std::map<std::string, std::size_t> changed_;  // indexes by key, until it is sealed
  bool sealed_ = false;
};

}  // namespace ouro::kv
