// How long does the dot log stay for those who watch?
#pragma once

#include "cluster/state/view.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <map>

namespace ouro::kv {

/// Rows of watched buckets stay at least so long, and at most about twice as long.
constexpr Duration log_kept = std::chrono::minutes(10);

/// Says which rows of an arc's dot log nobody who watches a bucket may still ask for. Whoever trims
/// the log asks, again and again; for use on one loop.
///
/// A row says nothing of its age. So the set of dots is remembered as it was some time ago: what
/// was in it then is at least that old. After a restart everything is new again.
class LogRetention {
 public:
  explicit LogRetention(Duration kept = log_kept) : kept_(kept) {}

  /// Those of `dots` whose rows may go; all of them where no bucket with the arc's N is watched.
  DotSet free(ArcId arc, const DotSet& dots, const cluster::View& view, Instant now);

 private:
  struct Memory {
    DotSet old;  ///< All were there when `newer` was begun.
    DotSet newer;
    Instant begun;  ///< When `newer` was noted.
  };

  Duration kept_;
  std::map<ArcId, Memory> memories_;
};

}  // namespace ouro::kv
