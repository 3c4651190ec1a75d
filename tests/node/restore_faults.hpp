// Faults that put older states of data directories back, and their documented remedies.
#pragma once

#include "tests/node/sim_cluster.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::node {

/// Takes and restores snapshots of the disks of a simulated cluster. Borrows the cluster.
class RestoreFaults {
 public:
  RestoreFaults(SimCluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  /// Keeps what a power cut would leave of the machine's disk now. Its node may be running.
  void take_snapshot(NodeId machine);
  /// Kills the machine's node, if it runs, and puts the snapshot in place of its data directory.
  void roll_back(NodeId machine);

  /// `ouro cluster recover` on stopped machines: `--lead` on the first, `--follow` on the others.
  Status recover(const std::vector<NodeId>& machines, bool from_backup);
  /// The stopped machines in the order of their log positions, the highest first.
  std::vector<NodeId> by_position(std::vector<NodeId> machines);
  /// Empties the machine's disk, joins from it, and replaces the member `old` with the new node.
  Status replace(NodeId machine, NodeId old);

  /// The machine's response to a GET request.
  HttpResponse http_get(NodeId machine, std::string_view target);
  /// Why the cluster is not healthy; empty if every node is ready, registered and at one epoch.
  std::string unhealthy();

 private:
  SimCluster& cluster_;
  SeededRandom random_;
  std::map<NodeId, std::unique_ptr<sim::FileSystem>> snapshots_;
};

}  // namespace ouro::node
