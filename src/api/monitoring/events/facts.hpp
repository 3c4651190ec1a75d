// What has happened to the cluster between two looks at it?
//
// Pure.
#pragma once

#include "cluster/liveness.hpp"
#include "cluster/state/state.hpp"
#include "runtime/clock.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ouro::api {

struct Fact {
  WallTime at = 0;
  /// joined, left, suspect, dead, alive, restart, epoch, plan, leader or hints. Never changes its
  /// meaning.
  std::string kind;
  std::string node;  ///< Whom it is about; empty: nobody alone.
  std::string text;  ///< A sentence.
};

/// What one node knows at one moment.
struct ClusterMoment {
  std::shared_ptr<const cluster::State> state;
  std::shared_ptr<const cluster::LivenessView> liveness;
  NodeId leader{};                  ///< 0: none is known.
  std::uint64_t hints_dropped = 0;  ///< Here, since the start.
  WallTime at = 0;
};

/// In the order in which people want to read them. Nothing may be missing from either moment.
std::vector<Fact> facts_between(const ClusterMoment& before, const ClusterMoment& after);

}  // namespace ouro::api
