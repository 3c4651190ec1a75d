// Finds the faults of a node's own state, for /readyz and `ouro doctor`.
#pragma once

#include "api/http/node_fault.hpp"
#include "base/node_id.hpp"
#include "node/readiness.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node {

/// A fault that exists at this moment, and the rule for reporting it.
struct Condition {
  enum class Report : std::uint8_t {
    at_once,
    if_lasting,      ///< It is normal for a few seconds.
    if_since_start,  ///< It is deliberate if it arises later.
  };
  api::NodeFault fault;
  Report report = Report::at_once;
};

/// What a node can see of itself without asking any other.
struct SelfSigns {
  std::vector<Condition> conditions{};
  std::string metadata_stopped{};  ///< Why the metadata log has stopped for good; empty: it runs.
  std::string foreign_peer{};      ///< Describes a node of another founding that was met lately.
  bool forgot = false;             ///< See raft::GroupStatus.
  bool registered = true;
  bool catching_up = false;                    ///< With a reachable co-owner, since the start.
  Epoch epoch = 0;                             ///< Applied here.
  Epoch peer_epoch = 0;                        ///< The highest that a live member reports.
  Epoch missed_epoch = 0;                      ///< See kv::Store::missed_epoch().
  std::vector<api::NodeFault> shard_faults{};  ///< Reported as they are.
  bool expects_requests = false;  ///< It reaches another member, and is not the metadata leader.
  bool repair_paused = false;
  std::uint64_t requests = 0;  ///< That members have sent to its control loop so far.
  bool refilling = false;      ///< See StorageSupervisor::is_refilling().
  bool history_short = false;  ///< Of an eventual bucket.
};

/// Turns successive signs into faults. Most signs are faults only if they last. Pure.
class FaultDetector {
 public:
  /// The longest that catching up delays readiness.
  static constexpr Duration catch_up_max = std::chrono::seconds(10);

  explicit FaultDetector(Instant started)
      : started_(started), applied_at_(started), called_at_(started) {}

  std::vector<api::NodeFault> look(const SelfSigns& signs, Instant now);
  /// Whether the node has not been ready yet because it catches up.
  bool starting() const { return starting_ || awaits_shards_; }

 private:
  void add_conditions(const std::vector<Condition>& conditions, Instant now,
                      std::vector<api::NodeFault>& faults);

  Instant started_;
  std::optional<Instant> first_look_;
  std::map<std::string, Instant> condition_since_;  // by code and fix
  bool starting_ = true;
  bool awaits_shards_ = false;
  Epoch epoch_ = 0;
  Instant applied_at_;  // when the node last had the newest epoch, or applied one
  std::optional<Instant> forgot_since_;
  std::uint64_t requests_ = 0;
  Instant called_at_;  // when a member last sent a request, or none was expected
};

/// Runs a FaultDetector on the control loop and publishes what it finds. Borrows its parts.
class SelfCheck final : public Worker {
 public:
  SelfCheck(Loop& loop, Readiness& readiness, std::function<SelfSigns()> signs);

  /// The first result is published when this returns.
  void start() override;

 private:
  void publish();
  Task<WorkerStep> step() override;

  Loop& loop_;
  Readiness& readiness_;
  std::function<SelfSigns()> signs_;
  FaultDetector detector_;
};

}  // namespace ouro::node
