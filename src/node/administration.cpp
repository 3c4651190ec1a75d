#include "node/administration.hpp"

#include "cluster/planning/steward_plan.hpp"
#include "node/autopilot/autopilot_peer.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

/// Sampling a large node with a cold cache takes seconds, which a patient caller can afford.
constexpr Duration measuring_time_min = 2s;
constexpr int measuring_share = 6;
constexpr Duration leader_time = 10s;
/// The mover fetches four arcs at a time, and each is throttled by its home loop.
constexpr std::size_t busy_loops_max = 4;
}  // namespace

using Planned = Result<cluster::TopologyPlan>;

void NodeAdministration::set_rate(kv::Pace::Limits pace, std::size_t loops,
                                  std::uint64_t region_rate) {
  region_bytes_per_second_ = region_rate;
  const auto busy = static_cast<std::uint32_t>(std::min(loops, busy_loops_max));
  bytes_per_second_ = pace.most;
  control_.sizes().set_rate({kv::Pace(pace).bytes_per_second() * busy, pace.most * busy, busy});
}

std::shared_ptr<const cluster::State> NodeAdministration::state() const {
  return control_.metadata().state();
}

std::shared_ptr<const cluster::LivenessView> NodeAdministration::liveness() const {
  return control_.liveness().view();
}

Task<raft::GroupStatus> NodeAdministration::group() {
  return on_executor(loop_.executor(), group_here());
}

Task<std::vector<cluster::IncomingArc>> NodeAdministration::incoming() {
  return on_executor(loop_.executor(), incoming_here());
}

Task<Result<cluster::Applied>> NodeAdministration::carry_out(cluster::CommandBody body,
                                                             std::string who, Instant deadline) {
  return on_executor(loop_.executor(), propose_here(std::move(body), std::move(who), deadline));
}

Task<Result<cluster::Applied>> NodeAdministration::take_over(std::set<NodeId> lost,
                                                             Instant deadline) {
  return on_executor(loop_.executor(), control_.takeover().run(std::move(lost), deadline));
}

Task<Status> NodeAdministration::catch_up(Instant deadline) {
  return on_executor(loop_.executor(), control_.metadata().catch_up(deadline));
}

Task<void> NodeAdministration::announce(Epoch epoch, Instant deadline) {
  return on_executor(loop_.executor(), control_.metadata().announce(epoch, deadline));
}

Task<Planned> NodeAdministration::plan(Instant deadline) {
  return on_executor(loop_.executor(), plan_here(deadline));
}

Task<Planned> NodeAdministration::plan_with(Planner planner, Instant deadline) {
  return on_executor(loop_.executor(), plan_with_here(std::move(planner), deadline));
}

Task<cluster::Outstanding> NodeAdministration::outstanding(Instant deadline) {
  return on_executor(loop_.executor(), outstanding_here(deadline));
}

Task<Result<cluster::Applied>> NodeAdministration::commit(std::uint64_t hash, std::string who,
                                                          Instant deadline) {
  return on_executor(loop_.executor(), commit_here(hash, std::move(who), deadline));
}

Task<Result<cluster::AutopilotReport>> NodeAdministration::autopilot(Instant deadline) {
  if (!state()->autopilot.enabled) co_return cluster::AutopilotReport();
  co_return co_await on_executor(loop_.executor(), autopilot_->report(deadline));
}

Task<raft::GroupStatus> NodeAdministration::group_here() {
  co_return control_.metadata().group().status();
}

Task<std::vector<cluster::IncomingArc>> NodeAdministration::incoming_here() {
  std::vector<cluster::IncomingArc> arcs;
  const Instant now = loop_.clock().now();
  for (const kv::Transfer& transfer : control_.mover().transfers())
    arcs.push_back({transfer.arc, transfer.session, transfer.sources, transfer.keys, transfer.bytes,
                    now - transfer.since, transfer.problem, transfer.fraction});
  co_return arcs;
}

Task<Result<cluster::Applied>> NodeAdministration::propose_here(cluster::CommandBody body,
                                                                std::string who, Instant deadline) {
  cluster::Command command;
  command.body = std::move(body);
  command.origin = {std::move(who), loop_.clock().wall()};
  // The steward rolls back the join of a lost node; this only tells the operator.
  bool rolls_back = false;
  if (std::holds_alternative<cluster::ForgetLost>(command.body)) {
    cluster::State trial = *state();
    rolls_back = cluster::apply(trial, command) && cluster::should_roll_back(trial);
  }
  Result<cluster::Applied> applied =
      co_await control_.metadata().propose(std::move(command), deadline);
  if (applied && rolls_back)
    applied->what += "; the topology change in which it was joining is rolled back";
  co_return applied;
}

// Sizes are for people: a member that does not tell them soon is not waited for.
Task<cluster::PlanKnowledge> NodeAdministration::knowledge(Instant deadline, bool fresh) {
  const Instant now = loop_.clock().now();
  const Duration timeout = std::max(measuring_time_min, (deadline - now) / measuring_share);
  const Instant soon = std::min(deadline, now + timeout);
  cluster::PlanKnowledge knowledge = co_await control_.sizes().of_cluster(soon, fresh);
  knowledge.bytes_per_second = bytes_per_second_;
  knowledge.region_bytes_per_second = region_bytes_per_second_;
  const raft::GroupStatus group = control_.metadata().group().status();
  knowledge.voters.insert(group.configuration.voters.begin(), group.configuration.voters.end());
  for (const cluster::MemberLiveness& member : liveness()->members)
    if (member.state == cluster::swim::State::dead) knowledge.silent.insert(member.id);
  co_return knowledge;
}

Task<Planned> NodeAdministration::plan_here(Instant deadline) {
  const Instant soon = std::min(deadline, loop_.clock().now() + leader_time);
  const Status caught_up = co_await control_.metadata().catch_up(soon);
  if (!caught_up) co_return caught_up.error();
  Planner planner = [present = state()](const cluster::PlanKnowledge& known) {
    return plan_change(*present, known);
  };
  Planned plan = co_await plan_with_here(std::move(planner), deadline);
  if (plan) shown_ = commit_of(*plan);
  co_return plan;
}

Task<Planned> NodeAdministration::plan_with_here(Planner planner, Instant deadline) {
  const cluster::PlanKnowledge known = co_await knowledge(deadline, true);
  const LoopSemaphore::Permit permit = co_await plans_.acquire(loop_.clock(), 1, deadline);
  if (!permit.granted())
    co_return Error{ErrorCode::would_block, "too many plan requests are queued: retry shortly"};
  auto start = [&](Reply<Planned> reply) {
    lane_.post([planner, known, reply = std::move(reply)]() mutable { reply(planner(known)); });
  };
  auto planning = await_reply<Planned>(start);
  co_return co_await std::move(planning);
}

Task<cluster::Outstanding> NodeAdministration::outstanding_here(Instant deadline) {
  if (!state()->change) co_return cluster::Outstanding();
  const cluster::PlanKnowledge known = co_await knowledge(deadline, false);
  co_return cluster::outstanding(*state(), known);
}

Task<Result<cluster::Applied>> NodeAdministration::commit_here(std::uint64_t hash, std::string who,
                                                               Instant deadline) {
  cluster::CommitPlan commit = shown_;
  if (commit.hash != hash) {  // another node showed it, or it is an older one
    const Planned plan = co_await plan_here(deadline);
    if (!plan) co_return plan.error();
    commit = commit_of(*plan);
  }
  if (commit.hash != hash)
    co_return Error{ErrorCode::stale_epoch,
                    "the cluster or the staged changes have changed since that plan was made: "
                    "review the new plan and commit it"};
  cluster::CommandBody body = std::move(commit);
  co_return co_await propose_here(std::move(body), std::move(who), deadline);
}

}  // namespace ouro::node
