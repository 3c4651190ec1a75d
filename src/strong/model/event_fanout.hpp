// Distributes the events of a bucket's shards to any number of readers.
#pragma once

#include "strong/model/messages.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

/// Orders the positions of one shard: by era, then by count.
bool is_before(FeedPosition a, FeedPosition b);
/// The groups of `events` that have keys with `prefix`, reduced to those keys, and markers.
Events filter_events(const Events& events, std::string_view prefix);
/// An estimate in bytes.
std::size_t memory_of(const EventGroup& group);

/// Buffers the latest events of each shard and indexes readers by prefix. Nothing is queued for a
/// reader: it is marked as behind, woken, and reads the shared buffer. An event therefore costs
/// nothing for readers of other prefixes, and a slow reader costs no memory. Pure.
class EventFanout {
 public:
  /// Where a reader is in one shard.
  struct Place {
    std::uint32_t shard = 0;
    FeedPosition position{};
    /// False: no event up to the shard's head concerns the reader, so it moves with the head.
    bool behind = false;
    /// The position may be of an undone past. The reader has a gap until the buffer or the leader
    /// confirms its clock.
    bool unverified = false;
    Stamp resolved = 0;  ///< Events::resolved of this position or an earlier one.
  };
  struct Reader {
    std::string prefix{};
    std::vector<Place> places{};   ///< In the order of the shards' numbers.
    std::function<void()> wake{};  ///< Must not call the fanout.
    std::uint64_t id = 0;          ///< 0 unless it is added.
  };

  /// `buffer_bytes` is divided among the shards. Each may exceed its share by its last append().
  EventFanout(std::uint32_t shards, std::size_t buffer_bytes);

  /// The end of what was received; nothing before restart() and after clear().
  std::optional<FeedPosition> head(std::uint32_t shard) const {
    return shard < buffers_.size() ? buffers_[shard].head : std::nullopt;
  }
  /// Events::resolved at the head.
  Stamp resolved(std::uint32_t shard) const { return buffers_.at(shard).resolved; }
  /// Grows when a child is restarted.
  std::uint32_t shards() const { return static_cast<std::uint32_t>(buffers_.size()); }
  /// Empties the buffer and continues at `head`. Readers before that are behind, and are woken.
  void restart(std::uint32_t shard, FeedPosition head);
  /// Requires that the shard has no readers.
  void clear(std::uint32_t shard) { buffers_.at(shard) = {}; }
  /// Adds all events that follow the head. Returns whether any has a reader's prefix.
  bool append(std::uint32_t shard, Events events);
  /// Extends the buffer backwards, if `events`, which are all that follow `after`, reach it.
  void backfill(std::uint32_t shard, FeedPosition after, const Events& events);

  /// Its shards must have heads. It must be removed before it is moved or destroyed.
  void add(Reader& reader);
  /// No effect unless it was added.
  void remove(Reader& reader);
  void wake_readers(std::uint32_t shard);

  /// The reader has seen all of its events up to here.
  FeedPosition position(const Place& place) const;
  /// The reader has seen all of its events up to this stamp.
  Stamp resolved(const Reader& reader) const;
  /// How many groups lie between a reader and the buffer: 0 if it is not behind or can read(), and
  /// the maximum if it is in an earlier era.
  std::uint64_t gap(const Place& place) const;
  /// The events up to the head. Requires that the reader is behind, without a gap.
  Events read(const Place& place, std::string_view prefix) const;
  /// The reader has seen all of its events up to `position`, which may lie beyond the head.
  void advance(Place& place, FeedPosition position) const;

 private:
  struct Buffer {
    std::optional<FeedPosition> head;
    std::uint64_t tail = 0;  // it has all groups after this count
    std::deque<EventGroup> groups;
    std::size_t bytes = 0;
    Stamp resolved = 0;
  };
  struct Readers {
    std::map<std::uint64_t, Reader*> by_id;
    std::uint64_t last_append = 0;  // that has matched them
  };

  /// Whether the buffer has the place's position, with the same clock.
  bool confirms(const Place& place) const;
  void require_verification(Place& place) const;
  void each_place(std::uint32_t shard, const std::function<void(Reader&, Place&)>& visit);
  /// Drops the oldest groups while the buffer is too large and has more than `kept`.
  void trim(Buffer& buffer, std::size_t kept) const;

  const std::size_t bytes_max_;
  std::vector<Buffer> buffers_;
  std::map<std::string, Readers, std::less<>> by_prefix_;
  std::uint64_t last_id_ = 0;
  std::uint64_t appends_ = 0;
};

}  // namespace ouro::strong
