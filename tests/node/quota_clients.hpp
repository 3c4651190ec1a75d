// A client that fills and empties a bucket with a quota.
#pragma once

#include "base/random.hpp"
#include "tests/node/check_log.hpp"
#include "tests/node/sim_transport.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::node {

/// Adds and deletes keys through random nodes, and changes the quota. Borrows its arguments.
class QuotaClients {
 public:
  /// Siblings, lww, document, counter, set and strong.
  static constexpr std::size_t kinds = 6;

  QuotaClients(SimCluster& cluster, std::uint64_t seed, std::size_t kind, CheckLog& log)
      : cluster_(cluster), transport_(cluster), random_(seed), kind_(kind), log_(log) {}

  /// Creates the bucket, in a cluster without faults.
  void create();
  /// Works in the background for `time`.
  void start(Duration time);
  /// Waits until that has ended.
  void finish();
  /// Reads every key, and then checks how soon the bucket closes and opens. The nodes that serve
  /// must have all data.
  void verify();

  /// The checks that must apply in a run of many seeds.
  static std::vector<std::string> checks();

 private:
  enum class Fate : std::uint8_t { unknown, stored, rejected };
  using Request = consistency::RestRequest;
  using Response = consistency::RestResponse;

  Request set_quota(std::uint64_t bytes) const;
  Request write(std::size_t key) const;
  std::size_t new_key();
  Task<void> work(Duration end);
  Response ask(const Request& request);
  void expect(const char* promise, bool holds, const Response& response);

  SimCluster& cluster_;
  SimTransport transport_;
  SeededRandom random_;
  const std::size_t kind_;
  CheckLog& log_;
  std::vector<Fate> keys_;
  bool working_ = false;
};

}  // namespace ouro::node
