// What all workloads share: requests to random nodes, the order of events, and the findings.
#pragma once

#include "base/random.hpp"
#include "runtime/coroutine.hpp"
#include "tests/consistency/cluster_facts.hpp"
#include "tests/consistency/transport.hpp"

#include <nlohmann/json.hpp>

#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::consistency {

using Json = nlohmann::json;
using Values = std::map<std::string, std::string>;

class RestClient {
 public:
  RestClient(Transport& transport, std::string bucket, std::uint64_t seed, Duration timeout)
      : transport_(transport), bucket_(std::move(bucket)), timeout_(timeout), random_(seed) {}

  Transport& transport() { return transport_; }
  const std::string& bucket() const { return bucket_; }
  Random& random() { return random_; }
  ClusterFacts& facts() { return facts_; }
  /// Never returns 0, or the same number twice.
  std::uint64_t unique() { return ++unique_; }

  /// A request to /v1/AREA/BUCKET followed by `rest`, with the client's timeout.
  RestRequest request(const char* method, const std::string& area, const std::string& rest,
                      std::string body = "") const;
  RestRequest transaction(const Json& body) const;

  /// Sends once.
  Task<RestResponse> send(RestRequest request);
  /// Sends with an idempotency key, and retries a few times until there is a response below 500.
  Task<RestResponse> send_idempotent(RestRequest request);
  /// Retries for two minutes; for a healthy cluster, so running out of time is a violation.
  Task<RestResponse> send_until_answered(RestRequest request);
  /// The keys with a prefix in one cut, read in small pages. Nothing if a page failed.
  /// Until `retry_until`, a page that reached no node is requested again.
  Task<std::optional<Values>> snapshot(std::string prefix, Duration retry_until = {});
  Task<Values> final_snapshot(std::string prefix);
  /// Waits for TTLs of a second to end. An overdue key may be unavailable until the clocks have
  /// been steady for two minutes.
  Task<void> await_expiry(std::string prefix);

  /// Whether the response has one of the statuses. Any other below 500 is a violation.
  bool has_status(const RestResponse& response, std::initializer_list<unsigned> statuses);
  void report(std::string violation);
  /// Counts that the check `rule` applied, and reports it with `detail` unless it `holds`.
  void expect(bool holds, const std::string& rule, const std::string& detail);
  const std::vector<std::string>& violations() const { return violations_; }
  const std::map<std::string, std::size_t>& checks() const { return checks_; }

  void note_recovery() { recovered_ = true; }
  /// Whether a forced recovery has invalidated the cursors.
  bool recovered() const { return recovered_; }
  /// By when a healthy cluster must have done what it is asked now.
  Duration recovery_deadline() const;

 private:
  Transport& transport_;
  std::string bucket_;
  Duration timeout_;
  SeededRandom random_;
  std::uint64_t unique_ = 0;
  std::uint64_t position_ = 0;
  bool recovered_ = false;
  ClusterFacts facts_;
  std::vector<std::string> violations_;
  std::map<std::string, std::size_t> checks_;
};

/// The numbers of a list in which each is followed by a comma.
std::vector<std::uint64_t> numbers_in(const std::string& list);

/// Operations of one kind, and the check of their history.
class Workload {
 public:
  virtual ~Workload() = default;
  /// Runs before the faults begin.
  virtual Task<void> prepare() { co_return; }
  /// One operation of a client; true if it was acknowledged. Steps of different clients overlap.
  virtual Task<bool> step(unsigned client) = 0;
  /// Runs after the faults and all steps have ended, and before any verify().
  virtual Task<void> settle() { co_return; }
  virtual Task<void> verify() = 0;
};

std::unique_ptr<Workload> make_register_workload(RestClient& client);
std::unique_ptr<Workload> make_append_workload(RestClient& client);
std::unique_ptr<Workload> make_bank_workload(RestClient& client);
std::unique_ptr<Workload> make_cycle_workload(RestClient& client);
std::unique_ptr<Workload> make_lock_workload(RestClient& client, bool fenced);
std::unique_ptr<Workload> make_watch_workload(RestClient& client);
std::unique_ptr<Workload> make_lease_workload(RestClient& client);
std::unique_ptr<Workload> make_range_workload(RestClient& client);
std::unique_ptr<Workload> make_ttl_workload(RestClient& client);
std::unique_ptr<Workload> make_document_workload(RestClient& client);
std::unique_ptr<Workload> make_index_workload(RestClient& client);
std::unique_ptr<Workload> make_unique_workload(RestClient& client);
std::unique_ptr<Workload> make_job_workload(RestClient& client);
std::unique_ptr<Workload> make_page_workload(RestClient& client);
std::unique_ptr<Workload> make_resident_workload(RestClient& client, std::size_t value_bytes);

}  // namespace ouro::consistency
