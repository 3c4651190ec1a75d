// Clients that send each request through another node, and expect later writes to win.
#pragma once

#include "tests/node/check_log.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace ouro::node {

class SimCluster;

/// Four clients put, delete, read and retry, with default and strict quorums, each on its own key
/// and sometimes on another's. KeyHistory checks every read.
class SequentialClients {
 public:
  static constexpr const char* bucket = "sequential";

  /// Create it before any clock is wrong.
  SequentialClients(SimCluster& cluster, std::uint64_t seed, CheckLog& log);
  ~SequentialClients();

  /// Works in the background for `time`.
  void start(Duration time);
  /// Reads every key once more. The cluster must be whole.
  void verify();

  /// The checks that must apply in a run of many seeds.
  static std::vector<std::string> checks();

 private:
  class Clients;
  std::unique_ptr<Clients> clients_;
};

}  // namespace ouro::node
