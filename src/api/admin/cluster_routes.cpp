// The cluster, and what an operator does to it.
#include "api/admin/cluster_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/cluster_request_json.hpp"
#include "api/admin/region_plan_json.hpp"
#include "api/admin/risks_json.hpp"
#include "api/admin/shard_sizes.hpp"
#include "api/admin/what_if_plan.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/planning/command_risks.hpp"
#include "cluster/planning/what_if.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration command_time = 10s;
constexpr Duration takeover_time = 30s;
/// A large ring's plan takes seconds.
constexpr Duration plan_time = 60s;
/// Sizes that are told later are left out.
constexpr Duration measuring_time = 1s;

HttpResponse answer_of(const Result<cluster::Applied>& applied, const Call& call) {
  if (!applied) return problem_response(problem_of(applied.error(), true), call.asked);
  call.caller.describe_change(applied->what);
  return json_response(call.asked, applied_json(*applied));
}

ClusterLook look_at(const Services& with) {
  ClusterLook look;
  look.state = with.administration.state();
  look.liveness = with.administration.liveness();
  look.self = with.self;
  look.now = with.clock.now();
  look.wall = with.clock.wall();
  return look;
}

Task<HttpResponse> plan_response(const Call& call, std::shared_ptr<const cluster::State> state,
                                 const cluster::TopologyPlan& plan) {
  std::set<std::string> buckets = buckets_of(cluster::planned_shard_moves(*state, plan.target));
  const ShardSizes sizes = co_await measure_shards(call.services, std::move(buckets));
  co_return json_response(call.asked, plan_json(*state, plan, sizes));
}

Task<HttpResponse> carry_out(Checked<cluster::CommandBody> command, Call call) {
  if (!command) co_return problem_response(command.error(), call.asked);
  const Services& with = call.services;
  const std::vector<std::string> risks = cluster::risks_of(
      *with.administration.state(), *command, [&with](NodeId id) { return with.reachable(id); });
  if (auto response = warnings_response(call, risks)) co_return *std::move(response);
  const Result<cluster::Applied> applied = co_await with.administration.carry_out(
      *std::move(command), origin_of(call), with.clock.now() + command_time);
  if (!applied) co_return answer_of(applied, call);
  co_return with_warnings(answer_of(applied, call), risks);
}

/// A node that answers is not lost, but would end for good.
std::optional<Problem> check_lost(const Services& with, const cluster::State& state,
                                  const cluster::CommandBody& command) {
  if (const auto* const region = std::get_if<cluster::LoseRegion>(&command))
    for (const auto& [node, member] : state.members)
      if (!member.lost && with.reachable(node) &&
          cluster::region_name(state, cluster::region_of(state, node)) == region->region)
        return Problem(409, "node_alive",
                       cluster::title(state, node) + " of region " + region->region +
                           " is reachable, so the region cannot be declared lost: take it out of "
                           "the regions of all buckets and remove its nodes with ouro cluster "
                           "leave, or stop them first if they must never return");
  const auto* const lost = std::get_if<cluster::ForgetLost>(&command);
  if (lost == nullptr) return std::nullopt;
  for (const NodeId node : lost->nodes)
    if (state.members.contains(node) && with.reachable(node))
      return Problem(409, "node_alive",
                     cluster::title(state, node) +
                         " is reachable and cannot be declared lost: remove it with ouro cluster "
                         "leave, or stop it first if it must never return");
  return std::nullopt;
}

/// Refused for the same reasons.
Task<HttpResponse> try_doubling(cluster::DoubleArcs command, Call call) {
  cluster::State state = *call.services.administration.state();
  const std::string before = doubling_json(state, command.arcs);
  const Result<cluster::Applied> applied = cluster::apply(state, {command, {}});
  if (!applied) co_return problem_response(problem_of(applied.error(), false), call.asked);
  co_return json_response(call.asked, before);
}

Task<HttpResponse> try_losing(const Call& call, std::shared_ptr<const cluster::State> state,
                              cluster::RegionId region) {
  const Services& with = call.services;
  cluster::Administration::Planner planner = [state, region](const cluster::PlanKnowledge& known) {
    return cluster::plan_region_loss(*state, std::string(region_name(*state, region)), known);
  };
  const Result<cluster::TopologyPlan> plan =
      co_await with.administration.plan_with(std::move(planner), with.clock.now() + plan_time);
  if (!plan) co_return problem_response(problem_of(plan.error(), false), call.asked);
  const ShardSizes sizes = co_await measure_shards(with, buckets_of(plan->regions.shards));
  co_return json_response(call.asked, region_loss_json(*state, region, *plan, sizes));
}

}  // namespace

Task<HttpResponse> get_cluster(Call call) {
  const Services& with = call.services;
  const raft::GroupStatus group = co_await with.administration.group();
  ClusterLook look = look_at(with);
  look.group = group;
  look.https = call.request.head.peer != nullptr && call.request.head.peer->tls;
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  co_return json_response(call.asked, cluster_json(look, reachable));
}

Task<HttpResponse> get_transfers(Call call) {
  const Services& with = call.services;
  const std::vector<cluster::IncomingArc> incoming = co_await with.administration.incoming();
  const cluster::Outstanding left =
      co_await with.administration.outstanding(with.clock.now() + measuring_time);
  const ClusterLook look = look_at(with);
  const ShardSizes sizes =
      co_await measure_shards(with, buckets_of(cluster::shard_moves(*look.state)));
  co_return json_response(call.asked, transfers_json(look, incoming, left, sizes));
}

Task<HttpResponse> plan_change(Call call) {
  const Services& with = call.services;
  const Result<cluster::TopologyPlan> plan =
      co_await with.administration.plan(with.clock.now() + plan_time);
  if (!plan) co_return problem_response(problem_of(plan.error(), false), call.asked);
  co_return co_await plan_response(call, with.administration.state(), *plan);
}

Task<HttpResponse> commit_plan(Call call) {
  const Checked<std::uint64_t> hash = parse_commit(call.request.body.view());
  if (!hash) co_return problem_response(hash.error(), call.asked);
  const Services& with = call.services;
  const Result<cluster::Applied> applied =
      co_await with.administration.commit(*hash, origin_of(call), with.clock.now() + plan_time);
  co_return answer_of(applied, call);
}

Task<HttpResponse> stage_change(Call call) {
  const auto state = call.services.administration.state();
  Checked<cluster::CommandBody> command = parse_stage(call.request.body.view(), *state);
  if (command)
    if (auto alive = check_lost(call.services, *state, *command)) command = *std::move(alive);
  return carry_out(std::move(command), std::move(call));
}

Task<HttpResponse> abort_change(Call call) {
  const auto state = call.services.administration.state();
  Checked<cluster::CommandBody> command = parse_abort(call.request.body.view(), *state);
  return carry_out(std::move(command), std::move(call));
}

Task<HttpResponse> take_over_metadata(Call call) {
  const Services& with = call.services;
  const auto state = with.administration.state();
  const Checked<cluster::ForgetLost> lost = parse_takeover(call.request.body.view(), *state);
  if (!lost) co_return problem_response(lost.error(), call.asked);
  if (const auto alive = check_lost(with, *state, *lost))
    co_return problem_response(*alive, call.asked);
  std::set<NodeId> nodes(lost->nodes.begin(), lost->nodes.end());
  const Result<cluster::Applied> applied =
      co_await with.administration.take_over(std::move(nodes), with.clock.now() + takeover_time);
  co_return answer_of(applied, call);
}

Task<HttpResponse> double_arcs(Call call) {
  const auto state = call.services.administration.state();
  const Checked<Doubling> doubling = parse_doubling(call.request.body.view(), *state);
  if (!doubling) return carry_out(doubling.error(), std::move(call));
  if (doubling->dry_run) return try_doubling(doubling->command, std::move(call));
  return carry_out(cluster::CommandBody(doubling->command), std::move(call));
}

Task<HttpResponse> plan_what_if(Call call, std::shared_ptr<const cluster::State> present,
                                WhatIf question) {
  const Services& with = call.services;
  if (question.lost_region) co_return co_await try_losing(call, present, *question.lost_region);
  Result<cluster::State> imagined =
      imagine(*present, question.join, question.leave, question.join_regions);
  if (!imagined) co_return problem_response(problem_of(imagined.error(), false), call.asked);
  const auto state = std::make_shared<const cluster::State>(*std::move(imagined));
  cluster::Administration::Planner planner = [state](const cluster::PlanKnowledge& known) {
    return cluster::plan_change(*state, known);
  };
  const Result<cluster::TopologyPlan> plan =
      co_await with.administration.plan_with(std::move(planner), with.clock.now() + plan_time);
  if (!plan) co_return problem_response(problem_of(plan.error(), false), call.asked);
  co_return co_await plan_response(call, state, *plan);
}

}  // namespace ouro::api
