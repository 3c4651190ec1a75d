// Simulates the steps of bucket edits on a copy of the metadata. A restore does so before it
// deletes any keys, and so does a dry run. Pure.
#pragma once

#include "cluster/planning/bucket_edit.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

#include <set>
#include <string>
#include <utility>

namespace ouro::cluster {

/// Each edit sees the effects of the earlier ones, because buckets share the cluster's limits. An
/// edit returns the error that the real one would; the trial is of no use afterwards.
class BucketTrial {
 public:
  /// `down`: the members that are unreachable.
  BucketTrial(State state, std::set<NodeId> down)
      : state_(std::move(state)), down_(std::move(down)) {}

  /// Every search of the edit has the result `search`.
  Status run(const BucketEdit& edit, const KeySearch& search);

  /// For a bucket that has keys.
  Status drop(const std::string& name);
  /// For a bucket that has no keys on the reachable nodes.
  Status configure(const std::string& name, const BucketProperties& properties);
  /// Locks the bucket and replaces it.
  Status replace(const std::string& name, const BucketProperties& properties);

  const State& state() const { return state_; }

 private:
  Status seal(const std::string& name, CommandBody command);
  Status create_strong(CreateStrong create);
  Status execute(CommandBody body);

  State state_;
  std::set<NodeId> down_;
};

}  // namespace ouro::cluster
