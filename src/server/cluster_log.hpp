// What happens to the cluster, in the log of a node.
#pragma once

#include "api/monitoring/events/facts.hpp"
#include "cluster/administration.hpp"

namespace ouro::server {

/// Tells the log what those who follow a node's events are told, for people who come later. For use
/// on one loop.
class ClusterLog {
 public:
  /// To be called now and then: writes what has changed since the last call.
  Task<void> look(cluster::Administration& administration);

 private:
  api::ClusterMoment last_;
};

}  // namespace ouro::server
