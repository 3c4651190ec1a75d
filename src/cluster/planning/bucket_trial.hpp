// Drops and configures buckets on a copy of the metadata. A restore does so before it deletes any
// keys. Pure.
#pragma once

#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

#include <set>
#include <string>
#include <utility>

namespace ouro::cluster {

/// Each step sees the effects of the earlier ones, because buckets share the cluster's limits. A
/// step returns the error that the real one would; the trial is of no use afterwards.
class BucketTrial {
 public:
  /// `down`: the members that are unreachable.
  BucketTrial(State state, std::set<NodeId> down)
      : state_(std::move(state)), down_(std::move(down)) {}

  Status drop(const std::string& name);
  /// For a bucket that has no keys on the reachable nodes.
  Status configure(const std::string& name, const BucketProperties& properties);

  const State& state() const { return state_; }

 private:
  Status create_strong(const std::string& name, const BucketProperties& properties);
  Status execute(CommandBody body);

  State state_;
  std::set<NodeId> down_;
};

}  // namespace ouro::cluster
