// In which arcs has something changed lately?
#pragma once

#include "engine/db.hpp"
#include "kv/model/bucket_tag.hpp"
#include "kv/model/storage_key.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

namespace ouro::kv {

/// An arc's clock, as far as telling whether it has changed needs it.
struct ClockHash {
  ArcId arc;
  std::uint64_t hash = 0;
};

/// All clocks that there are. A blocking read of some kilobytes, for a lane.
Result<std::vector<ClockHash>> read_clock_hashes(engine::Db& db);

/// Numbers the changes of clocks as it is shown them. Every write changes one: so whoever asks what
/// came after a number misses none. A value for one event loop.
class ArcActivity {
 public:
  /// Returns how many of the clocks have changed.
  std::size_t show(std::span<const ClockHash> clocks);
  /// Records writes to these buckets as one change. Show the clocks that include them first.
  void note_written(std::span<const BucketTag> tags);

  /// The number of the last change there was.
  std::uint64_t last() const { return last_; }
  /// The arcs, of `arc_count`, with a change after that number, ascending.
  std::set<ring::Arc> since(std::uint64_t number, std::uint32_t arc_count) const;
  /// The number of the last change of note_written().
  std::uint64_t last_written() const { return last_written_; }
  /// The buckets that were written after that number, ascending.
  std::vector<BucketTag> written_since(std::uint64_t number) const;

 private:
  struct Noted {
    std::uint64_t hash = 0;
    std::uint64_t number = 0;
  };
  std::map<ArcId, Noted> clocks_;
  std::map<BucketTag, std::uint64_t> written_;
  std::uint64_t last_ = 0;
  std::uint64_t last_written_ = 0;
};

}  // namespace ouro::kv
