// What the workloads must know of a cluster, to tell which rules hold in it.
#pragma once

#include "runtime/clock.hpp"

#include <functional>

namespace ouro::consistency {

struct ClusterFacts {
  bool created_with_watch = true;
  /// A disk has been full, which deletes the values of events.
  bool disks_were_full = false;
  /// Nothing justifies a trim, so verify() reads watches and streams again from their beginning.
  bool keeps_all_history = false;
  /// A shard was recovered from a minority. Only "residents", "indexes" and "unique" allow for
  /// that.
  bool lost_writes = false;
  /// The true wall time at which Transport::elapsed() was 0.
  WallTime wall_origin = 0;
  /// Whether every wall clock has shown the true time so far.
  std::function<bool()> clocks_were_right = [] { return false; };
};

}  // namespace ouro::consistency
