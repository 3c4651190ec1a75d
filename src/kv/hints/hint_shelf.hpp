// How many hints does this node keep for whom, and is there room for another?
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/hints/hint_limits.hpp"
#include "kv/hints/hint_reader.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace ouro::kv {

/// The hints for some of the nodes: those whose id modulo the number of loops is this one's. For
/// use on that loop only; borrows its parts.
class HintShelf {
 public:
  struct Parts {
    engine::Db& db;
    HintReader& reader;
    Clock& clock;
    Statistics& statistics;
    std::size_t loop = 0;
    std::size_t loop_count = 1;
    HintLimits limits = {};
  };
  explicit HintShelf(Parts parts);

  struct Tally {
    std::uint64_t hints = 0;
    std::uint64_t bytes = 0;
    WallTime oldest = 0;     ///< Or older than the oldest, until a round has looked at all.
    std::uint64_t kept = 0;  ///< In this run, so that a round knows whether it saw them all.
    std::uint64_t pending =
        0;  ///< On their way to the disk: counted above, and perhaps no row yet.
  };

  /// Counts what earlier runs left. Until then the tallies are too small. Once, before remove().
  Task<Status> count();

  /// Success: durable here. Errors: busy, the target has no room left; what the engine answers.
  Task<Status> keep(Hint hint);

  /// Their targets have them, or others that want them more. The rows may come back if this node
  /// ends right now: delivering twice changes nothing.
  Task<Status> remove(NodeId target, const std::vector<HintRow>& rows);
  /// Nobody misses them: their bucket was dropped.
  Task<Status> erase(NodeId target, const std::vector<HintRow>& rows);
  /// They are given up: comparing clocks brings their writes to the target, which must hear of it.
  Task<Status> drop(NodeId target, const std::vector<HintRow>& rows, HintDrop why);
  /// A round that began at `left.kept` found `left`: so it is, if nothing came meanwhile and
  /// nothing is on its way to the disk.
  void settle(NodeId target, const Tally& left);

  /// So many hints for the target were given up or refused in this run, and it has not heard of it.
  std::uint64_t dropped(NodeId target) const;
  /// The target knows of `count` of them, and has got all others that it takes.
  void told(NodeId target, std::uint64_t count);

  const std::map<NodeId, Tally>& tallies() const { return tallies_; }
  bool counted() const { return before_ == nullptr; }
  const HintLimits& limits() const { return parts_.limits; }
  const Statistics& statistics() const { return parts_.statistics; }

 private:
  void count_dropped(NodeId target, HintDrop why, std::uint64_t count);
  void forget(NodeId target, std::size_t size);

  Parts parts_;
  std::shared_ptr<const engine::Snapshot> before_;  // what earlier runs left, until it is counted
  std::map<NodeId, Tally> tallies_;
  std::map<NodeId, std::uint64_t> dropped_;
};

}  // namespace ouro::kv
