// Requests that must succeed during a fault, because their node reaches the quorum that they need.
#pragma once

#include "sim/reachability.hpp"
#include "tests/node/check_log.hpp"
#include "tests/node/sim_transport.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ouro::node {

/// The time that nodes get to notice a fault and to elect leaders.
constexpr Duration fault_settling_time = std::chrono::seconds(5);
/// For a request and its retries through the same node.
constexpr Duration probe_time_max = std::chrono::seconds(5);

struct ProbedBuckets {
  std::string ordinary;  ///< Its properties are changed.
  std::string strong;    ///< Empty: none.
};

/// One client for each running node. Create it when the fault has just begun; the fault and the
/// topology must not change while it exists. It must not be destroyed while it runs.
class QuorumProbes {
 public:
  struct Setup {
    ProbedBuckets buckets;
    std::vector<NodeId> metadata_voters;
  };
  QuorumProbes(SimCluster& cluster, std::uint64_t seed, CheckLog& log, Setup setup);

  /// Sends requests in the background, from the end of the settling time until `time` from now.
  void start(Duration time);
  bool running() const { return clients_ > 0; }

  const ProbedBuckets& buckets() const { return setup_.buckets; }
  bool reaches_key(NodeId at, const std::string& bucket, const std::string& key) const;
  bool reaches_all_keys(NodeId at, const std::string& bucket) const;

  /// As Outage::shortcomings().
  static std::string shortcomings(const CheckCounts& counts, bool strong);

 private:
  struct Probe {
    const char* check;
    consistency::RestRequest request;
    bool reachable;
  };
  Probe next_probe(NodeId at, std::size_t kind);
  Probe transaction(NodeId at, bool writes);
  std::string new_key();
  std::size_t shard_of(const std::string& key) const;
  const std::vector<cluster::ShardPlacement>& shards() const;
  Task<void> client(NodeId at, Instant end);
  Task<void> send(NodeId at, Probe probe);

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  CheckLog& log_;
  Setup setup_;
  sim::Reachability reachability_;
  std::shared_ptr<const cluster::View> view_;
  std::uint64_t unique_ = 0;
  unsigned clients_ = 0;
};

}  // namespace ouro::node
