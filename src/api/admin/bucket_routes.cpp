// The properties of buckets: how many replicas, what a write means, what becomes of conflicts.
#include "api/admin/bucket_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/region_plan_json.hpp"
#include "api/admin/shard_sizes.hpp"
#include "api/data/kv_terms.hpp"
#include "api/http/authorize.hpp"
#include "api/http/routes.hpp"
#include "cluster/planning/bucket_trial.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/access_rules.hpp"
#include "cluster/state/rules.hpp"
#include "kv/flow/epochs.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration command_time = 10s;
constexpr Duration looking_time = 5s;
constexpr Duration announcing_time = 1s;

/// Carries out a command, and waits until this node works by it: who reads the answer may count on
/// it here.
Task<Result<cluster::Applied>> carry_out(const Call& call, cluster::CommandBody command) {
  const Services& with = call.services;
  const Instant deadline = with.clock.now() + command_time;
  std::string who = origin_of(call);
  Task<Result<cluster::Applied>> carried =
      with.administration.carry_out(std::move(command), std::move(who), deadline);
  const Result<cluster::Applied> applied = co_await std::move(carried);
  if (applied) call.caller.describe_change(applied->what);
  if (applied) co_await kv::reach_epoch(with.metadata, with.clock, applied->epoch, deadline);
  co_return applied;
}

bool has_type(const Services& with, const std::string& name) {
  return cluster::bucket(*with.administration.state(), name).type != cluster::BucketType::value;
}

/// A node rejects an operation that the type in its own view lacks, without contacting a replica
/// whose fence would make it catch up. So a change of type waits for the other nodes.
Task<void> announce_type(const Services& with, Epoch epoch) {
  return with.administration.announce(epoch, with.clock.now() + announcing_time);
}

/// Rejects an impossible type before the bucket is searched for keys and its writes are suspended.
Status check_typed_bucket(const Services& with, const cluster::SetBucket& set) {
  if (set.properties.type == cluster::BucketType::value) return {};
  if (const Status valid = cluster::check_properties(set.properties); !valid) return valid;
  return cluster::check_level({set, {}}, with.administration.state()->feature_level);
}

HttpResponse problem_with_bucket(const Error& error, const Asked& asked) {
  Problem problem = problem_of(error, true);
  if (error.code == ErrorCode::not_found) problem.code = "unknown_bucket";
  return problem_response(problem, asked);
}

/// Does a DELETE want the keys only? Nothing if it says something else.
std::optional<bool> keeps_properties(const Query& query) {
  const auto keep =
      std::ranges::find_if(query, [](const auto& each) { return each.first == "keep"; });
  if (keep == query.end()) return false;
  return keep->second == "properties" ? std::optional(true) : std::nullopt;
}

/// All keys go at one moment; the bucket works on as it did.
Task<HttpResponse> truncate_bucket(Call call) {
  cluster::CommandBody command = cluster::TruncateBucket{call.name.bucket};
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return problem_with_bucket(applied.error(), call.asked);
  co_return new_response(204, call.asked);
}

std::vector<std::string> silent_nodes(const Services& with, const std::string& bucket) {
  return cluster::unreachable_holders(*with.administration.state(), bucket,
                                      [&with](NodeId node) { return with.reachable(node); });
}

Error may_have_keys(const std::string& bucket, const std::vector<std::string>& silent) {
  std::string names;
  for (const std::string& name : silent) names += (names.empty() ? "" : ", ") + name;
  return {ErrorCode::busy, "unreachable nodes (" + names +
                               ") may hold the only copies of keys in " + bucket +
                               ", which would be lost: try again when all nodes are up, or declare "
                               "lost those that will not return (ouro cluster lost NAME)"};
}

Error cannot_look(const std::string& bucket, const kv::Failure& failure) {
  return {ErrorCode::busy, "cannot determine whether " + bucket +
                               " has keys, which this change depends on: " + failure.detail +
                               ". Try again"};
}

/// Whether the bucket has keys. Error busy if that cannot be found out: because somebody who is
/// there does not tell, or because `unseen` nodes are silent, which may have some among themselves.
Task<Result<cluster::BucketContent>> content_of(const Services& with, std::string bucket,
                                                std::size_t unseen) {
  kv::List list;
  list.r = cluster::bucket(*with.administration.state(), bucket).n;
  list.bucket = bucket;
  list.limit = 1;
  list.order = kv::ListOrder::token;
  // All replicas that are there, and whoever may stand in for them: the only copy may be a hint.
  list.partial = list.kept = true;
  list.deadline = with.clock.now() + looking_time;
  std::vector<std::string> silent = silent_nodes(with, bucket);
  while (true) {
    const kv::Outcome<kv::Listing> page = co_await with.lister.list(list);
    if (!page) co_return cannot_look(bucket, page.error());
    if (!page->items.empty()) co_return cluster::BucketContent::some;
    if (!page->more) break;
    list.cursor = page->cursor;
  }
  // Who came back meanwhile may have been asked for nothing, and who went for a part.
  for (std::string& name : silent_nodes(with, bucket))
    if (std::ranges::find(silent, name) == silent.end()) silent.push_back(std::move(name));
  if (silent.size() >= unseen) co_return may_have_keys(bucket, silent);
  if (!silent.empty()) co_return cluster::BucketContent::unseen;
  co_return cluster::BucketContent::nothing;
}

/// Lets the writes go on that wait since `hold`.
Task<void> release(const Call& call, Epoch hold) {
  cluster::CommandBody command = cluster::HoldBucket{call.name.bucket, hold};
  // The leader does it a little later otherwise.
  static_cast<void>(co_await carry_out(call, std::move(command)));
}

/// Finds out what the cluster must know to configure the bucket. One that seems to have no keys is
/// looked at again while writes to it wait, if it would begin anew: what came in between would be
/// lost. Error: that cannot be found out, or one of the cluster; nothing waits then.
Task<Status> look_into(const Call& call, cluster::SetBucket& set) {
  const Services& with = call.services;
  const cluster::BucketProperties present = cluster::bucket(*with.administration.state(), set.name);
  if (!cluster::depends_on_keys(present, set.properties)) co_return Status();
  const std::size_t unseen =
      cluster::unseen_from(*with.administration.state(), set.name, set.properties);
  Result<cluster::BucketContent> content = co_await content_of(with, set.name, unseen);
  const bool stays = same_place(present, set.properties);
  // Nothing can be lost then: other quorums only come later where there are keys.
  if (!content && stays) content = cluster::BucketContent::some;
  if (!content) co_return content.error();
  set.content = *content;
  // What silent nodes have stays where it is.
  if (stays && set.content == cluster::BucketContent::unseen)
    set.content = cluster::BucketContent::nothing;
  if (stays || set.content == cluster::BucketContent::some) co_return Status();
  cluster::CommandBody hold = cluster::HoldBucket{set.name};
  const Result<cluster::Applied> held = co_await carry_out(call, std::move(hold));
  if (!held) co_return held.error();
  set.hold = held->epoch;
  content = co_await content_of(with, set.name, unseen);
  if (content) {
    set.content = *content;
    co_return Status();
  }
  co_await release(call, set.hold);
  co_return content.error();
}

Task<Result<bool>> has_eventual_keys(const Services& with, std::string bucket) {
  const Result<cluster::BucketContent> content = co_await content_of(with, std::move(bucket), 1);
  if (!content) co_return content.error();
  co_return *content == cluster::BucketContent::some;
}

strong::AdminRequest strong_admin_request(const Call& call) {
  constexpr Duration strong_change_time = 30s;
  return {call.name.bucket, origin_of(call), call.services.clock.now() + strong_change_time};
}

/// A creation or drop that times out may be recorded already, and then continues.
HttpResponse problem_with_strong_change(Error error, const Asked& asked) {
  if (error.code == ErrorCode::timeout) error.code = ErrorCode::connection_lost;
  return problem_with_bucket(error, asked);
}

Task<HttpResponse> create_strong_bucket(Call call, cluster::BucketProperties properties) {
  const Services& with = call.services;
  strong::KeyCheck has_keys = [&with, bucket = call.name.bucket] {
    return has_eventual_keys(with, bucket);
  };
  const Status created = co_await with.strong_admin->create(
      strong_admin_request(call), std::move(properties), std::move(has_keys));
  if (!created) co_return problem_with_strong_change(created.error(), call.asked);
  call.caller.describe_change("strong bucket " + call.name.bucket + " was created");
  const auto state = with.administration.state();
  co_return json_response(call.asked, bucket_json(*state, call.name.bucket), 201);
}

Task<HttpResponse> drop_strong_bucket(Call call) {
  const Status dropped = co_await call.services.strong_admin->drop(strong_admin_request(call));
  if (!dropped) co_return problem_with_strong_change(dropped.error(), call.asked);
  call.caller.describe_change("strong bucket " + call.name.bucket + " was dropped");
  co_return new_response(204, call.asked);
}

/// A plan assumes that the bucket has keys. Only an empty one can change its type or placement, so
/// such a change is planned from the state in which it is already made.
Task<Result<std::shared_ptr<const cluster::State>>> state_to_plan_from(
    const Services& with, const cluster::SetBucket& set) {
  const auto state = with.administration.state();
  const cluster::BucketProperties present = cluster::bucket(*state, set.name);
  const cluster::BucketProperties& wanted = set.properties;
  if ((present.type == wanted.type && present.placement == wanted.placement) ||
      state->strong.contains(set.name) || wanted.conflicts == cluster::Conflicts::strong)
    co_return state;
  const std::size_t unseen = cluster::unseen_from(*state, set.name, wanted);
  const Result<cluster::BucketContent> content = co_await content_of(with, set.name, unseen);
  if (!content) co_return content.error();
  if (*content == cluster::BucketContent::some) co_return state;
  cluster::BucketTrial trial(*state, {});
  if (const Status tried = trial.configure(set.name, wanted); !tried) co_return tried.error();
  co_return std::make_shared<const cluster::State>(trial.state());
}

Task<HttpResponse> plan_bucket(const Call& call, cluster::SetBucket set) {
  constexpr Duration planning_time = 60s;
  const Services& with = call.services;
  const auto state = with.administration.state();
  const auto start = co_await state_to_plan_from(with, set);
  if (!start) co_return problem_response(problem_of(start.error(), false), call.asked);
  cluster::Administration::Planner planner = [from = *start,
                                              set](const cluster::PlanKnowledge& known) {
    return cluster::plan_bucket_change(*from, set.name, set.properties, known);
  };
  const Result<cluster::TopologyPlan> plan =
      co_await with.administration.plan_with(std::move(planner), with.clock.now() + planning_time);
  if (!plan) co_return problem_response(problem_of(plan.error(), false), call.asked);
  call.caller.describe_change("dry run: nothing was changed");
  const ShardSizes sizes = co_await measure_shards(with, buckets_of(plan->regions.shards));
  co_return json_response(call.asked,
                          bucket_plan_json(*state, set.name, set.properties, *plan, sizes));
}

}  // namespace

HttpResponse get_buckets(const Call& call) {
  const auto state = call.services.administration.state();
  if (call.caller.may(allow::bucket_member.verbs))
    return json_response(call.asked, buckets_json(*state));
  cluster::State visible = *state;
  visible.buckets = {};
  for (const auto& [name, bucket] : state->buckets)
    if (call.caller.may_in(cluster::all_verbs(), name)) visible.buckets[name] = bucket;
  return json_response(call.asked, buckets_json(visible));
}

HttpResponse get_bucket(const Call& call) {
  const auto state = call.services.administration.state();
  return json_response(call.asked, bucket_json(*state, call.name.bucket));
}

Task<HttpResponse> put_defaults(Call call) {
  const auto state = call.services.administration.state();
  Checked<cluster::BucketProperties> wanted = parse_defaults(call.request.body.view(), *state);
  if (!wanted) co_return problem_response(wanted.error(), call.asked);
  cluster::CommandBody command = cluster::SetDefaults{*std::move(wanted)};
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return problem_with_bucket(applied.error(), call.asked);
  co_return get_buckets(call);
}

Task<HttpResponse> put_bucket(Call call) {
  const Services& with = call.services;
  Checked<cluster::BucketProperties> wanted =
      parse_properties(call.request.body.view(), *with.administration.state(), call.name.bucket);
  if (!wanted) co_return problem_response(wanted.error(), call.asked);
  cluster::SetBucket set{call.name.bucket, *std::move(wanted)};
  if (const Status possible = check_typed_bucket(with, set); !possible)
    co_return problem_with_bucket(possible.error(), call.asked);
  bool dry_run = false;
  if (const std::string* const flag = query_value(call, "dry_run"))
    if (const auto problem = read_flag("dry_run", *flag, dry_run))
      co_return problem_response(*problem, call.asked);
  if (dry_run) co_return co_await plan_bucket(call, std::move(set));
  const bool is_strong = is_strong_bucket(with, call.name.bucket);
  if (!is_strong && set.properties.conflicts == cluster::Conflicts::strong)
    co_return co_await create_strong_bucket(std::move(call), std::move(set.properties));
  const unsigned status =
      cluster::is_configured(*with.administration.state(), call.name.bucket) ? 200 : 201;
  const bool typed = set.properties.type != cluster::BucketType::value || has_type(with, set.name);
  Status looked;
  if (!is_strong) looked = co_await look_into(call, set);
  if (!looked) co_return problem_with_bucket(looked.error(), call.asked);
  const Epoch hold = set.hold;
  cluster::CommandBody command = std::move(set);
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (hold != 0 && !(applied && applied->changed)) co_await release(call, hold);
  if (!applied) co_return problem_with_bucket(applied.error(), call.asked);
  if (typed) co_await announce_type(with, applied->epoch);
  const auto state = with.administration.state();
  co_return json_response(call.asked, bucket_json(*state, call.name.bucket), status);
}

Task<HttpResponse> delete_bucket(Call call) {
  // Configuring a bucket does not entitle anyone to destroy its keys. A restore replaces them.
  if (!call.caller.may(Verb::backup))
    if (const auto denied = check_bucket(call, Verb::remove, call.name.bucket))
      co_return problem_response(*denied, call.asked);
  const std::optional<bool> keeps = keeps_properties(call.query);
  if (!keeps)
    co_return problem_response(Problem(400, "bad_parameter", "keep must be \"properties\""),
                               call.asked);
  if (*keeps) co_return co_await truncate_bucket(std::move(call));
  if (is_strong_bucket(call.services, call.name.bucket))
    co_return co_await drop_strong_bucket(std::move(call));
  if (!cluster::is_configured(*call.services.administration.state(), call.name.bucket)) {
    // It goes by the defaults, and is there for as long as it has keys.
    const Result<cluster::BucketContent> content =
        co_await content_of(call.services, call.name.bucket, 1);
    if (!content || *content == cluster::BucketContent::some)
      co_return co_await truncate_bucket(std::move(call));
    const Error unknown{ErrorCode::not_found,
                        "there is no bucket " + call.name.bucket +
                            ": it has neither keys nor properties, so there is nothing to drop"};
    co_return problem_with_bucket(unknown, call.asked);
  }
  const bool typed = has_type(call.services, call.name.bucket);
  cluster::CommandBody command = cluster::DropBucket{call.name.bucket};
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return problem_with_bucket(applied.error(), call.asked);
  if (typed) co_await announce_type(call.services, applied->epoch);
  co_return new_response(204, call.asked);
}

}  // namespace ouro::api
