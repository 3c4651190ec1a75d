// The buckets in which simulated clients keep documents, counters and sets.
#pragma once

#include "tests/node/sim_cluster.hpp"

#include <array>
#include <string>

namespace ouro::node {

constexpr std::array<cluster::BucketType, 3> merging_types{
    cluster::BucketType::document, cluster::BucketType::counter, cluster::BucketType::set};

inline std::string typed_bucket(cluster::BucketType type) {
  return std::string(cluster::name(type)) + "s";
}

/// Whether the node on the machine, which must serve, knows the bucket with its type.
inline bool knows_typed_bucket(SimCluster& cluster, NodeId at, cluster::BucketType type) {
  return cluster.node(at).metadata().view()->bucket(typed_bucket(type)).type == type;
}

/// The command that creates the bucket with the defaults of the node on the machine.
inline cluster::CommandBody typed_bucket_command(SimCluster& cluster, NodeId at,
                                                 cluster::BucketType type) {
  cluster::SetBucket set{typed_bucket(type), cluster.state(at)->defaults};
  set.properties.type = type;
  return set;
}

/// Creates all three in a cluster without faults. Returns whether every serving node knows them.
inline bool create_typed_buckets(SimCluster& cluster) {
  constexpr Duration timeout = std::chrono::seconds(30);
  return cluster.wait(timeout, [&] {
    const std::vector<NodeId> serving = cluster.serving();
    bool known = !serving.empty();
    for (const NodeId at : serving)
      for (const cluster::BucketType type : merging_types) {
        if (knows_typed_bucket(cluster, at, type)) continue;
        known = false;
        static_cast<void>(cluster.carry_out(at, typed_bucket_command(cluster, at, type), timeout));
      }
    return known;
  });
}

}  // namespace ouro::node
