// Runs workloads against one strong bucket through the REST API, and checks their histories.
#pragma once

#include "tests/consistency/transport.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::consistency {

class RestClient;
class Workload;

struct CampaignOptions {
  std::string bucket = "strong";  ///< Must not have keys.
  unsigned shards = 4;
  /// Also "unfenced", the lock workload without fencing, which loses updates.
  std::vector<std::string> workloads{"register", "append", "bank", "cycle", "locks", "watch"};
  unsigned clients = 3;                                  ///< Of each workload.
  Duration think_time = std::chrono::milliseconds(300);  ///< The longest pause between two steps.
  std::uint64_t seed = 1;
};

struct StepCount {
  std::size_t attempted = 0;
  std::size_t acknowledged = 0;
};

/// Call prepare(), run() and verify() in this order, on the transport's executor. Faults may occur
/// during run() only.
class Campaign {
 public:
  Campaign(Transport& transport, CampaignOptions options);
  ~Campaign();

  /// Creates the bucket and the initial keys.
  Task<void> prepare();
  /// Starts steps for `time`, and ends when the last has ended.
  Task<void> run(Duration time);
  /// Between run() and verify(), if a node was declared lost: forces the recovery of the shards
  /// whose majority needed it. A survivor of two voters has every commit, so only cursors and
  /// leases may end.
  Task<void> recover();
  Task<void> verify();

  const std::vector<std::string>& violations() const;
  /// By the name of the workload.
  const std::map<std::string, StepCount>& steps() const { return steps_; }

 private:
  Task<void> run_client(std::string name, unsigned client, Duration end);

  CampaignOptions options_;
  std::unique_ptr<RestClient> client_;
  std::map<std::string, std::unique_ptr<Workload>> workloads_;
  std::map<std::string, StepCount> steps_;
  unsigned running_ = 0;
};

}  // namespace ouro::consistency
