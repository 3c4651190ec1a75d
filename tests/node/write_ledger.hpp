// Writes and deletes keys in a simulated cluster whose disks may be lost, and checks the outcome.
#pragma once

#include "tests/node/request_scope.hpp"
#include "tests/node/sim_cluster.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// Remembers which cluster acknowledged each operation and on how many replicas, so that it can
/// tell a write that lost all its copies from one that the database lost. Each key is written once
/// and deleted at most once. Some values have a TTL, and some writes an idempotency key, with which
/// they are sent again later. Each plain key comes with a document, counter or member, if the
/// cluster has the buckets of typed_buckets.hpp. All calls run the simulation until they are done.
class WriteLedger {
 public:
  WriteLedger(SimCluster& cluster, std::uint64_t seed, std::string key_prefix = "k")
      : cluster_(cluster), random_(seed), key_prefix_(std::move(key_prefix)) {}

  /// One write of a new key, one retry or one delete, through the node on `machine`, which must be
  /// ready. Returns whether it was acknowledged.
  bool operate(NodeId machine);

  /// The cluster is whole: every operation so far is on all replicas of its key.
  void mark_replicated();

  /// The disks of `nodes` are gone. Operations that may have had no other copy are not checked any
  /// more. `view` places the keys.
  void lose_disks(const std::set<NodeId>& nodes, const std::shared_ptr<const cluster::View>& view);

  /// The same for a whole region, by the scope and origin of each acknowledgment. `view` is from
  /// before the loss.
  void lose_region(const std::string& region, const std::shared_ptr<const cluster::View>& view);

  /// Reads the keys of the machine's cluster through it from `r` replicas, and describes each lost
  /// write, undone delete, value that outlives its TTL and failed read.
  std::vector<std::string> verify(NodeId machine, unsigned r);

  /// The operations that verify() has checked.
  std::size_t checked() const { return checked_; }

 private:
  enum class Expected : std::uint8_t { present, absent, either };
  struct Entry {
    std::string key;
    std::string context;
    std::uint64_t founding = 0;
    Expected expected = Expected::present;
    unsigned copies = 0;  // primaries that acknowledged the last operation
    // After a delete whose coordinator lacked the put: the primaries that had its idempotency key.
    std::optional<unsigned> put_copies{};
    bool replicated = false;
    std::uint64_t ttl_seconds = 0;
    bool idempotent = false;
    WallTime sent = 0, acknowledged = 0;  // true time
    cluster::BucketType type = cluster::BucketType::value;
    RequestScope scope{};  // of the last operation
  };
  static kv::KeyName name_of(const Entry& entry);
  /// What is written, and what a read returns.
  static std::string value_of(const Entry& entry);
  static kv::Put request_of(const Entry& entry);
  /// What a read that began at `began` and has just ended must show.
  Expected expected_of(const Entry& entry, WallTime began);
  bool write(NodeId machine);
  bool write(NodeId machine, cluster::BucketType type);
  bool retry(NodeId machine, const Entry& entry);
  bool remove(NodeId machine, Entry& entry);
  std::uint64_t founding_of(NodeId machine);

  SimCluster& cluster_;
  SeededRandom random_;
  std::string key_prefix_;
  std::vector<Entry> entries_;
  std::size_t next_key_ = 0;
  std::size_t checked_ = 0;
};

}  // namespace ouro::node
