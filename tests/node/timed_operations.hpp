// The part of the simulated workload that depends on wall time, judged against true time.
#pragma once

#include "tests/node/clock_witness.hpp"
#include "tests/node/request_scope.hpp"
#include "tests/node/sim_cluster.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node {

/// Two kinds of keys, in a bucket of their own:
///
///  - lease: written once with a TTL, and read now and then. If the nodes had to know the time when
///    it was written (ClockWitness), then whenever they have to know it again the value has the
///    right date and expiry, is there before that and is gone after it. Some are
///    rewritten at once with keep_ttl, which must not change their expiry.
///  - order: written with an idempotency key and deleted, and the write is then sent again and
///    again, whatever the clocks say. It must never be back.
///
/// Clients may call step() concurrently.
class TimedOperations {
 public:
  /// How many promises could be checked; a run in which there were none proves nothing.
  struct Checked {
    std::size_t live = 0, expired = 0, retries = 0, kept = 0;
  };

  TimedOperations(SimCluster& cluster, std::uint64_t seed);

  /// One random operation; `id` is unique. Returns whether the cluster acknowledged it.
  Task<bool> step(std::string id);
  /// Reads every key from every node of a healed and settled cluster.
  Task<void> verify();

  ClockWitness& witness() { return witness_; }
  const Checked& checked() const { return checked_; }
  /// The broken promises so far, a sentence each.
  const std::vector<std::string>& wrong() const { return wrong_; }

 private:
  struct Lease {
    std::string key;
    WallTime ttl = 0;
    WallTime sent = 0, acknowledged = 0;  // true time
    bool judged = false;                  // the time had to be known
    bool on_majority = false;
    bool kept = false;  // rewritten with keep_ttl
    RequestScope scope{};
  };
  struct Order {
    kv::Put put;
    bool judged = false;  // the time had to be known when it was written
  };

  Task<bool> write_lease(std::string id);
  /// Rewrites a lease that a majority has just acknowledged, and updates what is known of it.
  Task<void> keep_lease(Lease& lease, std::string context);
  /// `settled`: every replica must have the value.
  Task<bool> read_lease(Lease lease, NodeId at, bool settled);
  void judge(const Lease& lease, const kv::Found& found, WallTime began, bool must_find);
  Task<bool> write_and_delete_order(std::string id);
  Task<bool> retry_order();
  Task<void> verify_order(std::string key, NodeId at);
  /// Through a random node; nothing unless it was acknowledged. Sets `*scope` to the one used.
  Task<std::optional<kv::Written>> put(kv::Put request, RequestScope* scope = nullptr);
  NodeId some_node();

  SimCluster& cluster_;
  SeededRandom random_;
  ClockWitness witness_;
  std::vector<Lease> leases_;
  std::vector<Order> orders_;
  Checked checked_;
  std::vector<std::string> wrong_;
};

}  // namespace ouro::node
