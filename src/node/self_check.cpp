#include "node/self_check.hpp"

#include "runtime/coroutine.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration self_check_interval = std::chrono::seconds(1);
constexpr Duration self_check_interval_at_start = std::chrono::milliseconds(50);
/// Longer than an election and the replication that follows it.
constexpr Duration metadata_grace = std::chrono::seconds(10);

api::NodeFault behind_fault(const SelfSigns& signs) {
  const bool rejects = signs.missed_epoch > signs.epoch;
  return {.code = "metadata_behind",
          .text = fmt::format("is stuck at epoch {} while other nodes have reached {}{}: check its "
                              "connection to the metadata leader",
                              signs.epoch, signs.peer_epoch,
                              rejects ? ", and rejects their requests" : ""),
          .fix = "ouro cluster status",
          .blocks_serving = rejects};
}

}  // namespace

std::vector<api::NodeFault> FaultDetector::look(const SelfSigns& signs, Instant now) {
  starting_ = starting_ && signs.catching_up && now - started_ < catch_up_max;
  awaits_shards_ = std::ranges::any_of(signs.shard_faults, &api::NodeFault::blocks_serving);
  if (std::exchange(epoch_, signs.epoch) != signs.epoch || signs.peer_epoch <= signs.epoch)
    applied_at_ = now;
  forgot_since_ = signs.forgot ? forgot_since_.value_or(now) : std::optional<Instant>();
  if (std::exchange(requests_, signs.requests) != signs.requests || !signs.expects_requests)
    called_at_ = now;

  std::vector<api::NodeFault> faults;
  if (now - called_at_ >= metadata_grace)
    faults.push_back({.code = "peer_port_blocked",
                      .text = "reaches other nodes, but none can connect to it, so it gets no "
                              "metadata: check its firewall and its advertised address",
                      .fix = "ouro node list",
                      .blocks_serving = signs.peer_epoch > signs.epoch});
  if (!signs.metadata_stopped.empty())
    faults.push_back({.code = "metadata_stopped",
                      .text = "no longer follows the metadata log: " + signs.metadata_stopped,
                      .fix = "ouro cluster recover --help",
                      .blocks_serving = true});
  else if (now - applied_at_ >= metadata_grace)
    faults.push_back(behind_fault(signs));
  if (forgot_since_ && now - *forgot_since_ >= metadata_grace)
    faults.push_back({.code = "metadata_lost",
                      .text = "has lost a part of its metadata log, and cannot vote until a "
                              "majority of the other voters readmits it",
                      .fix = "ouro cluster status"});
  if (!signs.registered && now - started_ >= metadata_grace)
    faults.push_back({.code = "not_registered",
                      .text = "cannot coordinate writes until a majority of the metadata voters "
                              "has registered its start",
                      .fix = "ouro cluster status"});
  if (!signs.foreign_peer.empty())
    faults.push_back(
        {.code = "foreign_founding",
         .text = "has contacted a node of a separately bootstrapped cluster: " + signs.foreign_peer,
         .fix = "ouro node logs"});
  // A rolling restart must not go on while all replicas of this node are missing.
  if (signs.refilling)
    faults.push_back({.code = "database_repaired",
                      .text = "has a repaired database, and is fetching its arcs from the other "
                              "replicas: keep them running, or start them",
                      .fix = "ouro node workers",
                      .blocks_serving = true});
  if (signs.catching_up)
    faults.push_back({.code = "catching_up",
                      .text = "is catching up with the other replicas after its start",
                      .fix = "ouro repair status",
                      .blocks_serving = starting_,
                      .transient = true});
  if (signs.repair_paused)
    faults.push_back(
        {.code = "repair_paused",
         .text = "has anti-entropy paused, so writes that it missed keep fewer replicas",
         .fix = "ouro repair resume",
         .advisory = true});
  if (signs.history_short)
    faults.push_back({.code = "history_short",
                      .text =
                          "has dropped changes of an eventual bucket before their time: GET "
                          "/v1/history/BUCKET on it tells which; raise that bucket's history_mib",
                      .fix = "ouro bucket set BUCKET history_mib=MIB",
                      .advisory = true});
  faults.insert(faults.end(), signs.shard_faults.begin(), signs.shard_faults.end());
  add_conditions(signs.conditions, now, faults);
  return faults;
}

void FaultDetector::add_conditions(const std::vector<Condition>& conditions, Instant now,
                                   std::vector<api::NodeFault>& faults) {
  first_look_ = first_look_.value_or(now);
  const std::map<std::string, Instant> before = std::exchange(condition_since_, {});
  for (const auto& [fault, report] : conditions) {
    const std::string key = fmt::format("{} {}", fault.code, fault.fix);
    const auto known = before.find(key);
    const Instant since = condition_since_[key] = known != before.end() ? known->second : now;
    if (report == Condition::Report::if_lasting && now - since < metadata_grace) continue;
    if (report == Condition::Report::if_since_start && since != *first_look_) continue;
    faults.push_back(fault);
  }
}

SelfCheck::SelfCheck(Loop& loop, Readiness& readiness, std::function<SelfSigns()> signs)
    : Worker("self_check", loop, self_check_interval_at_start),
      loop_(loop),
      readiness_(readiness),
      signs_(std::move(signs)),
      detector_(loop.clock().now()) {}

void SelfCheck::start() {
  publish();
  Worker::start();
}

void SelfCheck::publish() {
  std::vector<api::NodeFault> faults = detector_.look(signs_(), loop_.clock().now());
  const std::vector<api::NodeFault> before = readiness_.faults();
  if (faults == before) return;
  for (const api::NodeFault& fault : faults)
    if (!fault.transient && std::ranges::count(before, fault.code, &api::NodeFault::code) == 0)
      spdlog::warn("msg=\"node has a fault\" code={} what={:?}", fault.code, fault.text);
  readiness_.set_faults(std::move(faults));
}

Task<WorkerStep> SelfCheck::step() {
  publish();
  const Duration pause = detector_.starting() ? self_check_interval_at_start : self_check_interval;
  co_return WorkerStep::idle(pause);
}

}  // namespace ouro::node
