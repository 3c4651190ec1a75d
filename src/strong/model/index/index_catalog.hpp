// The indexes that a shard has logged. Pure.
#pragma once

#include "strong/model/index/index_messages.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace ouro::strong {

/// Mirrors the rows of the kind `index_state`, including pending writes. Each modifier returns the
/// change that the caller must log at once.
class IndexCatalog {
 public:
  /// False if the row is malformed.
  bool restore(std::string_view key, const SharedBytes& value);

  /// Of the metadata from which the definitions were last changed.
  Epoch epoch() const { return epoch_; }
  const std::map<std::uint64_t, IndexStateRow>& all() const { return states_; }
  /// Null if there is none.
  const IndexStateRow* find(std::uint64_t id) const;
  const std::set<std::uint64_t>& in_phase(IndexPhase phase) const {
    return phases_.at(static_cast<std::size_t>(phase));
  }
  /// The unique indexes that are ready, but were built without markers.
  const std::set<std::uint64_t>& unmarked() const { return unmarked_; }
  /// Whether all keys of this shard have their rows.
  bool is_ready(std::uint64_t id) const;

  /// For IndexRead::indexes.
  SharedIndexes maintained_for(const ReadSet& reads) const;

  [[nodiscard]] RowChange set(IndexStateRow state);
  [[nodiscard]] RowChange erase(std::uint64_t id);
  [[nodiscard]] RowChange set_epoch(Epoch epoch);

 private:
  void link(IndexStateRow state);
  void unlink(std::uint64_t id);

  Epoch epoch_ = 0;
  std::map<std::uint64_t, IndexStateRow> states_;
  std::array<std::set<std::uint64_t>, static_cast<std::size_t>(IndexPhase::dropping) + 1> phases_;
  std::set<std::uint64_t> unmarked_;
  // The maintained indexes by the length of their prefix, and then by the prefix.
  std::map<std::size_t, std::map<std::string, SharedIndexes, std::less<>>> maintained_;
};

}  // namespace ouro::strong
