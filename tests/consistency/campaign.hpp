// Runs workloads against one strong bucket through the REST API, and checks their histories.
#pragma once

#include "tests/consistency/cluster_facts.hpp"
#include "tests/consistency/transport.hpp"

#include <cstdint>
#include <functional>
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
  /// Also "leases", "ranges", "ttl", "documents", "indexes", "unique", "jobs", "pages", "residents"
  /// and "large residents"; and "unfenced", the lock workload without fencing, which loses updates.
  std::vector<std::string> workloads{"register", "append", "bank", "cycle", "locks", "watch"};
  unsigned clients = 3;                                  ///< Of each workload.
  Duration think_time = std::chrono::milliseconds(300);  ///< The longest pause between two steps.
  std::uint64_t seed = 1;
  std::string regions{};  ///< The bucket's property, such as "eu:2,us:1". Empty: none.
  std::string home{};
  Duration timeout = std::chrono::seconds(2);  ///< Of each request.

  /// "table-counters", "table-indexes" and "table-lifecycle" use the DynamoDB API, and cannot share
  /// their bucket with the other workloads.
  bool has_tables() const { return !workloads.empty() && workloads.front().starts_with("table-"); }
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

  /// The caller keeps them current.
  ClusterFacts& facts();

  /// Creates the bucket and the initial keys.
  Task<void> prepare();
  /// Starts steps for `time`, and ends when the last has ended.
  Task<void> run(Duration time);
  Task<void> run_while(std::function<bool()> goes_on);
  /// For a bucket that was created without it. May overlap run(), and retries during faults.
  Task<void> turn_watch_on();
  /// Asks for twice as many shards. May overlap run(), and retries during faults.
  Task<void> double_shards();
  /// Does so `doublings` times, at random moments within `time`.
  Task<void> grow(unsigned doublings, Duration time);
  /// For a healthy cluster: waits until the bucket has the shards that were asked for.
  Task<void> finish_growth();
  /// As last asked for.
  unsigned shards() const { return options_.shards; }
  /// Between run() and verify(), if a node was declared lost: forces the recovery of the shards
  /// whose majority needed it. A survivor of two voters has every commit, so only cursors and
  /// leases may end.
  Task<void> recover();
  Task<void> verify();

  const std::vector<std::string>& violations() const;
  /// By the name of the workload.
  const std::map<std::string, StepCount>& steps() const { return steps_; }
  /// How often each check of the workloads applied, by its name.
  const std::map<std::string, std::size_t>& checks() const;

 private:
  RestRequest bucket_request() const;
  Task<void> send_properties();
  Task<void> run_client(std::string name, unsigned client, std::function<bool()> goes_on);

  CampaignOptions options_;
  std::unique_ptr<RestClient> client_;
  std::map<std::string, std::unique_ptr<Workload>> workloads_;
  std::map<std::string, StepCount> steps_;
  unsigned running_ = 0;
  bool grows_ = false;
  bool turned_watch_on_ = false;
};

}  // namespace ouro::consistency
