// What simulated clients do, and what must be true afterwards.
#pragma once

#include "tests/node/request_scope.hpp"
#include "tests/node/sim_cluster.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node {

class TimedOperations;

/// Clients that write to four kinds of keys, through random nodes, and remember what they were
/// told:
///
///  - once: written once, never again. Acknowledged: must be there, byte for byte.
///  - gone: written, read, deleted with the context read. Delete acknowledged: must never be back.
///    Half of them are written once more: that must be there.
///  - set: read, merged, written back with the context, by all clients at once. Whatever any client
///    added and had acknowledged must be in the union of what is there.
///  - shared: overwritten without contexts by all clients. Must hold only what somebody wrote.
///
/// What was refused for certain counts as written by nobody. No two values of a key have one name.
class Workload {
 public:
  Workload(SimCluster& cluster, std::uint64_t seed);
  ~Workload();

  /// From now on clients also write values with TTLs and retry idempotent writes, and verify()
  /// judges those against true time. Call it before any clock is wrong.
  TimedOperations& add_timed_operations();

  /// Clients work for `time`; ends when all have ended.
  void run(unsigned clients, Duration time);

  /// After healing: waits until all clocks agree, reads every key through every node, from one
  /// replica each, and returns what is wrong, a sentence each. Nothing is repaired by that: equal
  /// clocks must mean equal data (R16). Then no background worker may keep failing.
  std::vector<std::string> verify();
  /// The first two parts of verify(). settle() returns whether the cluster became whole.
  bool settle();
  std::vector<std::string> verify_reads();

  /// After verify(), where no nodes came or went: ends all nodes, and returns what is wrong on
  /// their disks. What a key has, with stamps and values that nobody is shown, must be the same in
  /// every byte on as many disks as the key has replicas (I-3).
  std::vector<std::string> verify_disks();

  std::size_t acknowledged() const { return acknowledged_; }
  std::size_t operations() const { return operations_; }

 private:
  using Values = std::set<std::string>;
  struct Receipt {
    std::string value;
    std::string terms;  // when, by whom and under which ones it was acknowledged
  };
  struct Accepted {
    kv::Written written;
    NodeId at;
    RequestScope scope;
  };

  Task<void> client(unsigned id, Instant end);
  Task<void> write_once(std::string id);
  Task<void> write_and_remove(std::string id);
  Task<void> add_to_set(std::string id);
  Task<void> overwrite(std::string id);
  /// Through any node; nothing if it was not acknowledged.
  Task<std::optional<Accepted>> write(std::string key, std::string value,
                                      std::optional<std::string> context);
  Task<std::optional<kv::Outcome<kv::Found>>> get(NodeId at, const std::string& key,
                                                  const RequestScope& scope);
  /// What a version of a key is called says for ever which value it is: dots are unique (I-4).
  void note_name(const std::string& key, const std::string& etag, const std::string& value);
  NodeId some_node();
  std::string padded(const std::string& id);

  Task<bool> agree(std::string key, Values* values);
  Task<void> verify_key(std::string key);
  void verify_values(const std::string& key, const Values& values);
  Task<void> verify_all();
  std::string terms_of(const Accepted& accepted);

  SimCluster& cluster_;
  SeededRandom random_;
  std::unique_ptr<TimedOperations> timed_;
  unsigned clients_ = 0;
  std::size_t operations_ = 0;
  std::size_t acknowledged_ = 0;
  std::map<std::string, Receipt> once_;       // acknowledged
  std::map<std::string, std::string> gone_;   // key -> the value whose delete was acknowledged
  std::map<std::string, Values> sets_;        // key -> ids acknowledged
  std::map<std::string, Values> written_;     // key -> everything that may have been written
  std::map<std::string, std::string> named_;  // key and name of a version -> its value
  std::vector<std::string> wrong_;
};

}  // namespace ouro::node
