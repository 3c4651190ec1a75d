// A simulated cluster with the autopilot, a supervisor, and clients that remember their writes.
#pragma once

#include "cluster/planning/autopilot_report.hpp"
#include "tests/node/disk_faults.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/sim_transport.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

/// Machine i runs the node "ni" with a TLS key of that name, unless it replaces another. A failed
/// expectation throws std::runtime_error.
class AutopilotStage final : public sim::Victims {
 public:
  /// Returns once the buckets "counters" and "strong" exist. `stable_for` is one second.
  AutopilotStage(std::uint64_t seed, SimClusterOptions options, std::uint32_t down_after_seconds);

  SimCluster& cluster() { return cluster_; }
  /// The newest that a running node has had.
  const cluster::State& state();
  /// Nothing if no leader responds.
  std::optional<cluster::AutopilotReport> report();
  bool refuses(cluster::RefusalReason reason);
  std::uint64_t count(cluster::AutoAction action);
  Result<cluster::Applied> command(cluster::CommandBody body);
  /// Changes a setting while all nodes run, and waits until it is in force.
  void put(const std::string& path, const std::string& body);

  sim::Machine& machine(NodeId at) override { return cluster_.machine(at); }
  void kill(NodeId at) override { cluster_.kill(at); }
  void power_loss(NodeId at, sim::CrashPolicy policy) override { cluster_.power_loss(at, policy); }
  /// If a disk fault prevents the start, clears the fault and tries again.
  void start(NodeId at) override;

  void break_disk(NodeId at, DiskFault fault);
  /// False if the machine has no data file to corrupt.
  bool corrupt(NodeId at, Random& random);
  /// Clears all disk faults, and restarts the nodes whose storage has failed after an I/O error.
  void repair_disks();

  /// Lets time pass until `holds`. Meanwhile restarts the nodes that ask for it, or that exit after
  /// a disk fault or toggle_volume().
  bool wait(Duration time, const std::function<bool()>& holds);
  void pass(Duration time);
  void await(const std::string& what, const std::function<bool()>& holds);
  /// Until nothing is staged, moving or out, and there are so many members.
  void await_members(std::size_t members);

  const std::string& name_of(NodeId machine);
  /// Starts an empty machine with the name, zone and key of `machine`.
  NodeId add_successor(NodeId machine);
  /// The machine's next start uses this directory.
  void mount(NodeId machine, const std::string& directory) { directories_[machine] = directory; }
  /// Unmounts the machine's volume, or mounts it again, also under a running node. The directory
  /// that it covers is empty at first, and keeps what is written to it.
  void toggle_volume(NodeId machine);
  /// Cuts the machines off from all others, until the network heals.
  void isolate(const std::set<NodeId>& machines);
  /// No job of the machine's lanes begins for `time`.
  void hang_disk(NodeId machine, Duration time);
  /// For `time`, no other machine can connect to it, except `relay`.
  void block_peer_port(NodeId machine, Duration time, NodeId relay = {});

  /// Writes and deletes values, counters and strong keys through all nodes, in the background.
  /// Half of the eventual writes have the query parameters `terms`.
  void start_clients(Duration time, const std::string& terms = {});
  /// Tries to write `count` new keys at once through one machine. Returns how many succeeded.
  std::size_t write(NodeId machine, std::size_t count, const std::string& terms = {});
  /// Waits until the replicas agree, and then checks everything that was acknowledged.
  void verify();
  /// Reads the acknowledged values once from all their replicas, which must find them unless the
  /// bucket is sloppy. Returns how many reads failed.
  std::size_t read_from_all(NodeId machine);
  [[nodiscard]] std::size_t acknowledged() const { return keys_.size(); }
  /// The audit list and the present refusals.
  std::vector<std::string> history();

 private:
  struct CounterRange {
    int least = 0, most = 0;
  };

  SimClusterOptions complete(SimClusterOptions options);
  void restart(NodeId at);
  void restart_failed_storage();
  consistency::RestResponse insist(const consistency::RestRequest& request,
                                   std::optional<NodeId> machine = {});
  Task<void> client(Instant end, std::string terms);
  Task<void> write_key(std::uint64_t node, std::string bucket, std::string terms, bool removes);
  Task<void> increment(std::uint64_t node, std::string terms);

  std::map<NodeId, std::string> names_, zones_, directories_;
  std::map<NodeId, std::unique_ptr<World>> worlds_;
  SeededRandom random_;
  SimCluster cluster_;
  SimTransport transport_{cluster_};
  std::shared_ptr<const cluster::State> newest_;
  std::map<std::string, bool> keys_;  // by path: whether it must exist or must not
  std::map<std::string, CounterRange> counters_;
  std::map<NodeId, std::set<DiskFault>> disk_faults_;  // since the last repair_disks()
  std::set<NodeId> corrupted_;
  std::set<NodeId>
      may_fail_;  // had I/O errors, of which a prepared file tells only when it is used
  std::size_t next_key_ = 0;
  unsigned busy_ = 0;  // clients and writes
};

}  // namespace ouro::node
