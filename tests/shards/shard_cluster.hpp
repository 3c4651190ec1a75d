// A simulated cluster with the strong bucket "s", and clients that increment counters in it.
#pragma once

#include "strong/admin.hpp"
#include "strong/report.hpp"
#include "strong/request.hpp"
#include "tests/node/sim_cluster.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::strong {

/// All methods block while simulated time passes. Nodes are named by their machines.
class ShardCluster {
 public:
  /// Waits until all nodes serve.
  explicit ShardCluster(std::uint64_t seed, node::SimClusterOptions options = {});

  node::SimCluster sim;
  bool watched = false;  ///< For create().

  /// `has_keys` is what the check for eventually consistent keys answers, in turn; then false.
  Status create(unsigned shards, unsigned n = 3, std::vector<bool> has_keys = {});
  Status drop();
  Result<std::vector<unsigned>> recover();
  /// Empty if there is no such bucket.
  std::vector<ShardStatus> shards();
  /// The machine that leads the shard, once one does.
  NodeId leader(unsigned shard = 0);
  /// Any machine that serves, other than `except`.
  NodeId any(NodeId except = {});
  /// Plans and commits what is staged.
  void commit_plan();

  Outcome<TxnResult> execute(NodeId at, Operation operation);
  Outcome<TxnResult> execute_txn(NodeId at, Txn txn);
  Revision put(const std::string& key, std::string value);
  /// Nothing if the key is absent.
  std::optional<std::string> get(const std::string& key);

  /// Starts an increment through a random node every 50 ms, for `time` or until `holds`. Returns
  /// whether it held.
  bool work(Duration time, const std::function<bool()>& holds = {});
  /// Works until no change runs and every shard has its wanted voters, all of them up to date.
  bool settle();
  /// Requires that the increments were linearizable: each result is unique and above all that were
  /// acknowledged before it began, and each counter ends between its bounds.
  void check_counters();
  std::size_t acknowledged() const;
  std::size_t attempts() const { return increments_.size(); }
  /// Over all nodes that serve.
  HostCounters counters();

 private:
  struct Increment {
    std::string key;
    std::int64_t floor;  // the highest result acknowledged before it began
    std::shared_ptr<const std::optional<Outcome<TxnResult>>> outcome;
  };

  template <class T>
  T run(NodeId at, Task<T> task);
  AdminRequest request(NodeId at);
  Instant deadline(NodeId at, Duration time);
  Task<Outcome<TxnResult>> start(NodeId at, Operation operation);
  void increment();

  SeededRandom random_;
  std::vector<Increment> increments_;
};

}  // namespace ouro::strong
