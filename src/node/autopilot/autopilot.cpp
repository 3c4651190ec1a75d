#include "node/autopilot/autopilot.hpp"

#include "cluster/state/plan_hash.hpp"
#include "cluster/state/state_view.hpp"
#include "kv/hints/hints.hpp"
#include "node/control.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"
#include "runtime/when_all.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration decision_interval = std::chrono::seconds(1);
constexpr Duration next_step_delay = std::chrono::milliseconds(50);
/// A new leader may have been cut off, so that the others still look dead to it.
constexpr Duration new_leader_delay = std::chrono::seconds(2);
constexpr Duration autopilot_call_timeout = std::chrono::seconds(3);
constexpr Duration space_max_age = std::chrono::seconds(5);
/// The timeout of a proof doubles whenever it was used up.
constexpr Duration proof_timeout_min = std::chrono::seconds(10);
constexpr Duration proof_timeout_max = std::chrono::seconds(160);
constexpr std::size_t cached_plans_max = 32;

std::set<NodeId> holders_of_arcs(const cluster::State& state, const cluster::ArcBitmap& arcs) {
  const cluster::View view = cluster::placement_view(state);
  std::set<NodeId> nodes;
  for (const unsigned family : view.eventual_families())
    for (const ring::Arc arc : arcs.arcs())
      for (const NodeId node : view.holders(arc, family)) nodes.insert(node);
  return nodes;
}

Task<Status> sync_owners_here(kv::Hints& hints, cluster::ArcBitmap arcs, NodeId without,
                              Epoch epoch, Instant deadline) {
  co_return co_await hints.sync_owners(std::move(arcs), without, epoch, deadline);
}

}  // namespace

Autopilot::Autopilot(Parts parts)
    : Worker("autopilot", parts.world.control()),
      parts_(std::move(parts)),
      loop_(parts_.world.control()),
      marks_({loop_, parts_.control.metadata(), parts_.control.liveness(), *parts_.storage.meta,
              parts_.control.self(), [this](const std::string& what) { log_action(what); }}),
      peer_({loop_, parts_.control.metadata(), parts_.storage, parts_.config, parts_.rebuilding,
             marks_, parts_.control.self(),
             [this] { return leading_since_ ? std::optional(own_report()) : std::nullopt; }}),
      proof_timeout_(proof_timeout_min) {
  report_.publish(std::make_shared<const cluster::AutopilotReport>());
}

void Autopilot::start() {
  parts_.control.on_autopilot_request(std::bind_front(&AutopilotPeer::answer, &peer_));
  marks_.start();
  Worker::start();
}

Task<void> Autopilot::close() {
  marks_.stop();
  co_await Worker::close();
  co_await marks_.close();
}

Task<WorkerStep> Autopilot::step() {
  const cluster::ReplicatedMetadata& metadata = parts_.control.metadata();
  std::set<NodeId> damaged = co_await find_damaged();
  const StatePtr state = metadata.state();
  if (!state->autopilot.enabled || metadata.group().status().role != raft::Role::leader) {
    stand_by();
    co_return WorkerStep::idle(decision_interval);
  }
  cluster::AutopilotFacts gathered = gather_facts(*state);
  gathered.damaged = std::move(damaged);
  auto work = [state, facts = std::move(gathered)]() -> Result<cluster::AutopilotDecision> {
    return cluster::decide(*state, facts);
  };
  auto deciding = on_lane<cluster::AutopilotDecision>(*parts_.storage.plan_lane, std::move(work));
  Result<cluster::AutopilotDecision> decided = co_await std::move(deciding);
  if (!decided) co_return WorkerStep::of(decided.error(), decision_interval);
  cluster::AutopilotDecision& decision = *decided;
  if (decision.space_needed) {
    co_await measure_space();
    co_return WorkerStep::progress(next_step_delay);
  }
  const Instant since = leading_since_.value_or(loop_.clock().now());
  leading_since_ = since;
  publish(std::move(decision.report));
  start_proof(state, decision.proofs_needed);
  if (!decision.command || loop_.clock().now() - since < new_leader_delay)
    co_return WorkerStep::idle(decision_interval);
  cluster::CommandBody body = *std::move(decision.command);
  const Status done = co_await carry_out(std::move(body));
  if (done || done.error().code == ErrorCode::stale_epoch)
    co_return WorkerStep::progress(next_step_delay);
  co_return WorkerStep::of(done, decision_interval);
}

void Autopilot::stand_by() {
  if (std::exchange(leading_since_, std::nullopt)) publish({});
  space_.reset();
  proofs_.clear();
}

cluster::AutopilotFacts Autopilot::gather_facts(const cluster::State& state) {
  const Instant now = loop_.clock().now();
  cluster::AutopilotFacts facts;
  for (const auto& [node, known] : state.members) {
    const cluster::HealthAge seen = parts_.control.sightings().health(node, now);
    const bool reachable = node == parts_.control.self() || loop_.peers().reachable(node);
    if (seen.health != (reachable ? cluster::NodeHealth::dead : cluster::NodeHealth::healthy))
      facts.health[node] = seen;
  }
  const raft::Configuration group = parts_.control.metadata().group().status().configuration;
  facts.voters.insert(group.voters.begin(), group.voters.end());
  facts.voters.insert(group.outgoing.begin(), group.outgoing.end());
  facts.claims = parts_.control.metadata().deferred_joins();
  std::erase_if(proofs_, [&](const auto& proof) { return state.removed.contains(proof.first); });
  facts.proofs = proofs_;
  if (now - measured_at_ > space_max_age || state.change) space_.reset();
  facts.space = space_;
  facts.plan = [plans = plans_](const cluster::State& staged) {
    const std::uint64_t key = cluster::plan_hash(staged, {});
    if (const auto known = plans->find(key); known != plans->end()) return known->second;
    if (plans->size() == cached_plans_max) plans->clear();
    return plans->emplace(key, cluster::next_owners(staged, {})).first->second;
  };
  return facts;
}

Task<void> Autopilot::measure_space() {
  Clock& clock = loop_.clock();
  cluster::PlanKnowledge known =
      co_await parts_.control.sizes().of_cluster(clock.now() + autopilot_call_timeout, false);
  cluster::SpaceFacts space{{}, std::move(known.sizes)};
  co_await measure_disks(autopilot_call_timeout, space);
  space_ = std::move(space);
  measured_at_ = clock.now();
}

Task<std::set<NodeId>> Autopilot::find_damaged() {
  const StatePtr state = parts_.control.metadata().state();
  const auto is_down = [this](const auto& entry) {
    return parts_.control.sightings().health(entry.first, loop_.clock().now()).is_down();
  };
  cluster::SpaceFacts space;
  if (leading_since_ && state->change && std::ranges::any_of(state->members, is_down))
    co_await measure_disks(decision_interval, space);
  std::set<NodeId> damaged;
  for (const auto& [node, usage] : space.disks)
    if (usage.damaged) damaged.insert(node);
  co_return damaged;
}

Task<void> Autopilot::measure_disks(Duration timeout, cluster::SpaceFacts& space) {
  Clock& clock = loop_.clock();
  const StatePtr state = parts_.control.metadata().state();
  std::vector<Task<void>> calls;
  for (const auto& entry : state->members)
    if (entry.first == parts_.control.self() || loop_.peers().reachable(entry.first))
      calls.push_back(measure_disk(entry.first, clock.now() + timeout, space));
  co_await when_all(clock, std::move(calls));
}

// decide() reports the disks that stay unknown.
Task<void> Autopilot::measure_disk(NodeId node, Instant deadline, cluster::SpaceFacts& space) {
  const Result<cluster::DiskUsage> usage = co_await peer_.disk(node, deadline);
  if (usage) space.disks[node] = *usage;
}

Task<Status> Autopilot::carry_out(cluster::CommandBody body) {
  cluster::Command command{std::move(body),
                           {std::string(cluster::autopilot_origin), loop_.clock().wall()}};
  const Instant deadline = loop_.clock().now() + autopilot_call_timeout;
  const auto applied = co_await parts_.control.metadata().propose(std::move(command), deadline);
  if (!applied) co_return applied.error();
  space_.reset();
  const StatePtr state = parts_.control.metadata().state();
  for (const cluster::AuditEntry& entry : state->audit)
    if (entry.epoch == applied->epoch) log_action(entry.what);
  co_return Status();
}

void Autopilot::log_action(const std::string& what) const {
  spdlog::info(R"(msg="autopilot action" what={:?})", what);
  parts_.audit("autopilot: " + what, false);
}

void Autopilot::publish(cluster::AutopilotReport report) {
  const std::shared_ptr<const cluster::AutopilotReport> before = report_.share();
  for (const cluster::AutoRefusal& refusal : report.refusals) {
    const auto is_same = [&refusal](const cluster::AutoRefusal& old) {
      return old.node == refusal.node && old.action == refusal.action &&
             old.reason == refusal.reason;
    };
    if (std::ranges::any_of(before->refusals, is_same)) continue;
    const std::string what = refusal_text(refusal, refusal.node);
    spdlog::warn(R"(msg="autopilot refusal" what={:?} fix={:?})", what, refusal.command);
    parts_.audit(what, true);
  }
  report_.publish(std::make_shared<const cluster::AutopilotReport>(std::move(report)));
}

// One at a time and in turn, so that a proof that keeps failing does not block the others.
void Autopilot::start_proof(const StatePtr& state, const std::set<NodeId>& needed) {
  if (needed.empty() || std::exchange(proving_, true)) return;
  const auto next = needed.upper_bound(last_proof_);
  last_proof_ = next != needed.end() ? *next : *needed.begin();
  spawn(prove(state, last_proof_));
}

// The first confirmation makes unsynced writes count. The second makes their copies durable, and
// reveals a holder that has lost data.
Task<void> Autopilot::prove(StatePtr state, NodeId node) {
  const cluster::ArcBitmap arcs = node == NodeId{} ? cluster::ArcBitmap::full(state->arc_count())
                                                   : state->members.at(node).leftover;
  std::set<NodeId> holders = holders_of_arcs(*state, arcs);
  holders.erase(node);
  Status proven = co_await confirm_all(holders, state->epoch);
  if (proven) {
    const Instant deadline = loop_.clock().now() + proof_timeout_;
    Task<Status> syncing =
        on_executor(parts_.world.loop(0).executor(),
                    sync_owners_here(parts_.hints, arcs, node, state->epoch, deadline));
    proven = co_await std::move(syncing);
    const bool timed_out = !proven && deadline - loop_.clock().now() < proof_timeout_ / 4;
    proof_timeout_ =
        timed_out ? std::min(2 * proof_timeout_, proof_timeout_max) : proof_timeout_min;
  }
  if (proven) proven = co_await confirm_all(holders, state->epoch);
  cluster::Proof& proof = proofs_[node];
  proof.epoch = state->epoch;
  proof.status = proven;
  proving_ = false;
  if (proven) wake();
}

Task<Status> Autopilot::confirm_all(const std::set<NodeId>& nodes, Epoch epoch) {
  for (const NodeId node : nodes) {
    if (closing()) co_return Error{ErrorCode::closed, "the leader is shutting down"};
    const Status confirmed =
        co_await peer_.confirm(node, epoch, loop_.clock().now() + autopilot_call_timeout);
    if (!confirmed) co_return confirmed;
  }
  co_return Status();
}

}  // namespace ouro::node
