// A copy of a bucket that a simulated client keeps current with a watch.
#pragma once

#include "tests/node/sim_cluster.hpp"

#include <map>
#include <string>
#include <utility>

namespace ouro::node {

/// Follows one bucket from its beginning, through any node. It starts again from the beginning if
/// its cursor is too old. For buckets whose keys have one value.
class BucketMirror {
 public:
  /// A key, and in a set bucket a member of it.
  using Name = std::pair<std::string, std::string>;

  BucketMirror(SimCluster& cluster, std::string bucket)
      : cluster_(cluster), bucket_(std::move(bucket)) {}

  /// Applies the changes that the node on machine `at` reports within `time`. Returns whether it
  /// responded and had none.
  Task<bool> follow(NodeId at, Duration time);

  [[nodiscard]] const std::map<Name, std::string>& values() const { return values_; }

 private:
  SimCluster& cluster_;
  std::string bucket_;
  std::string cursor_ = "0";
  std::map<Name, std::string> values_;
};

}  // namespace ouro::node
