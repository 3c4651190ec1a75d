// The properties of buckets: how many replicas, what a write means, what becomes of conflicts.
#include "api/admin/bucket_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/admin/region_plan_json.hpp"
#include "api/admin/risks_json.hpp"
#include "api/admin/shard_sizes.hpp"
#include "api/admin/strong_creation.hpp"
#include "api/admin/write_stop.hpp"
#include "api/data/empty_result.hpp"
#include "api/data/scan_request.hpp"
#include "api/http/authorize.hpp"
#include "api/http/restore_id.hpp"
#include "api/http/routes.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/planning/bucket_edit.hpp"
#include "cluster/planning/bucket_trial.hpp"
#include "cluster/planning/command_risks.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/access_rules.hpp"
#include "cluster/state/edit_basis.hpp"
#include "cluster/state/names.hpp"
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

constexpr Duration looking_time = 5s;
constexpr Duration announcing_time = 1s;
constexpr Duration strong_change_time = 30s;
constexpr Duration sealing_poll = 50ms;

Problem bucket_change_problem(const Error& error) {
  Problem problem = problem_of(error, true);
  if (error.code == ErrorCode::not_found) problem.code = "unknown_bucket";
  return problem;
}

HttpResponse problem_with_bucket(const Error& error, const Asked& asked) {
  return problem_response(bucket_change_problem(error), asked);
}

/// Does a DELETE want the keys only? Nothing if it says something else.
std::optional<bool> keeps_properties(const Query& query) {
  const auto keep =
      std::ranges::find_if(query, [](const auto& each) { return each.first == "keep"; });
  if (keep == query.end()) return false;
  return keep->second == "properties" ? std::optional(true) : std::nullopt;
}

std::vector<std::string> risks_of(const Services& with, const auto& change) {
  return cluster::risks_of(*with.administration.state(), change,
                           [&with](NodeId node) { return with.reachable(node); });
}

Task<Status> truncate_keys(const Call& call, cluster::CommandBody command) {
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  co_return applied ? Status() : Status(applied.error());
}

/// All keys go at one moment; the bucket works on as it did.
Task<HttpResponse> truncate_bucket(Call call, bool discards_unsaved) {
  cluster::CommandBody command = cluster::TruncateBucket{call.name.bucket};
  std::vector<std::string> risks = risks_of(call.services, command);
  const auto unknown = co_await unknown_bucket_warning(call, call.services.clock.now() + 1s);
  if (unknown) risks.push_back(*unknown);
  if (auto response = warnings_response(call, risks)) co_return *std::move(response);
  Removal removal{command, [&] { return truncate_keys(call, command); }, discards_unsaved};
  const Status truncated = co_await remove_when_saved(call, std::move(removal), risks);
  if (!truncated) co_return problem_with_bucket(truncated.error(), call.asked);
  co_return with_warnings(new_response(204, call.asked), risks);
}

/// The holders that a search leaves out: unreachable ones, and those that `liveness` shows to be
/// stuck before the current epoch.
std::vector<std::string> silent_nodes(const Services& with, const std::string& bucket,
                                      const cluster::LivenessView& liveness) {
  const auto state = with.administration.state();
  return cluster::unreachable_holders(*state, bucket, [&](NodeId node) {
    const cluster::MemberLiveness* const member = liveness.find(node);
    return with.reachable(node) && (member == nullptr || !member->is_stuck_before(state->epoch));
  });
}

Error cannot_look(const std::string& bucket, const kv::Failure& failure) {
  // The detail of a timeout recommends a longer one, which does not extend looking_time.
  const std::string cause =
      failure.code == kv::FailureCode::timeout ? "the search timed out" : failure.detail;
  return {ErrorCode::busy, "cannot determine whether " + bucket +
                               " has keys, which this change depends on: " + cause + ". Try again"};
}

Task<cluster::KeySearch> search_keys(const Services& with, std::string bucket,
                                     Duration time = looking_time) {
  kv::List list;
  list.r = cluster::bucket(*with.administration.state(), bucket).n;
  list.bucket = bucket;
  list.limit = 1;
  list.order = kv::ListOrder::token;
  // All replicas that are there, and whoever may stand in for them: the only copy may be a hint.
  list.partial = list.kept = true;
  list.deadline = with.clock.now() + time;
  const std::shared_ptr<const cluster::LivenessView> before = with.administration.liveness();
  cluster::KeySearch search{.silent = silent_nodes(with, bucket, *before)};
  while (true) {
    const kv::Outcome<kv::Listing> page = co_await with.lister.list(list);
    if (!page) search.failure = cannot_look(bucket, page.error());
    search.found = page && !page->items.empty();
    if (!page || search.found) co_return search;
    if (!page->more) break;
    list.cursor = page->cursor;
  }
  // Who came back meanwhile may have been asked for nothing, and who went for a part.
  // The earlier liveness shows who may have been stuck before an epoch that began meanwhile.
  for (const auto& liveness : {before, with.administration.liveness()})
    for (std::string& name : silent_nodes(with, bucket, *liveness))
      if (std::ranges::count(search.silent, name) == 0) search.silent.push_back(std::move(name));
  co_return search;
}

Task<Result<cluster::BucketContent>> has_eventual_keys(const Services& with, std::string bucket,
                                                       cluster::BucketProperties wanted) {
  const cluster::KeySearch search = co_await search_keys(with, bucket);
  const auto state = with.administration.state();
  const std::size_t unseen = cluster::unseen_from(*state, bucket, wanted, search.silent);
  co_return cluster::content_of(*state, bucket, search, unseen);
}

strong::AdminRequest strong_admin_request(const Call& call, std::uint64_t basis = 0) {
  return {call.name.bucket, origin_of(call), call.services.clock.now() + strong_change_time, basis};
}

/// A creation or drop that times out may be recorded already, and then continues.
Error strong_change_error(Error error) {
  if (error.code == ErrorCode::timeout) error.code = ErrorCode::connection_lost;
  return error;
}

Task<Status> drop_strong_bucket(const Call& call) {
  const Status dropped = co_await call.services.strong_admin.drop(strong_admin_request(call));
  if (!dropped) co_return strong_change_error(dropped.error());
  call.caller.describe_change("strong bucket " + call.name.bucket + " was dropped");
  co_return Status();
}

Task<Status> replace_strong_bucket(const Call& call, cluster::CommandBody command) {
  const Services& with = call.services;
  const std::string& name = call.name.bucket;
  const Instant deadline = with.clock.now() + strong_change_time;
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return applied.error();
  auto state = with.administration.state();
  while (state->epoch < applied->epoch || state->successors.contains(name)) {
    if (with.clock.now() >= deadline || with.shutdown.stop_requested())
      co_return Error{
          ErrorCode::connection_lost,
          "bucket " + name + " is still being replaced: every shard needs a leader to be sealed"};
    co_await sleep_until(with.clock, with.clock.now() + sealing_poll);
    state = with.administration.state();
  }
  if (!cluster::is_configured(*state, name) ||
      (state->strong.contains(name) &&
       state->strong.at(name).phase != cluster::StrongPhase::active))
    co_return Error{ErrorCode::busy,
                    "bucket " + name + " was dropped, and not replaced: try again"};
  co_await with.administration.announce(state->epoch, with.clock.now() + announcing_time);
  co_return Status();
}

/// A node rejects an operation that the type in its own view lacks, without contacting a replica
/// whose fence would make it catch up. So a change of type waits for the other nodes, and so does
/// the release of restore locks.
bool needs_announcement(const cluster::State& state, const cluster::BucketEdit& edit) {
  return edit.properties.type != cluster::BucketType::value ||
         cluster::bucket(state, edit.name).type != cluster::BucketType::value ||
         state.restore_locks.contains(edit.name);
}

/// Executes the steps of cluster::next_bucket_step(). `progress.hold` is 0 afterwards unless writes
/// are still suspended.
Task<Status> take_steps(const Call& call, const cluster::BucketEdit& edit,
                        cluster::EditProgress& progress) {
  using Kind = cluster::BucketStep::Kind;
  const Services& with = call.services;
  while (true) {
    const auto state = with.administration.state();
    Result<cluster::BucketStep> step = cluster::next_bucket_step(*state, edit, progress);
    if (!step) co_return step.error();
    if (step->kind == Kind::create_strong)
      co_return co_await create_strong_bucket(call, edit.properties, edit.basis);
    if (step->kind == Kind::seal && edit.kind == cluster::BucketEdit::Kind::drop)
      co_return co_await drop_strong_bucket(call);
    if (step->kind == Kind::seal) co_return co_await replace_strong_bucket(call, step->command);
    if (step->kind == Kind::search) {
      progress.search = co_await search_keys(with, edit.name);
      continue;
    }
    const Result<cluster::Applied> applied = co_await carry_out(call, step->command);
    if (!applied) co_return applied.error();
    if (step->kind == Kind::prepare) {
      progress.note_prepared(step->command, applied->epoch);
      continue;
    }
    if (applied->changed) progress.hold = 0;
    if (needs_announcement(*state, edit))
      co_await with.administration.announce(applied->epoch, with.clock.now() + announcing_time);
    co_return Status();
  }
}

Task<Status> edit_bucket(const Call& call, cluster::BucketEdit edit) {
  cluster::EditProgress progress;
  const Status edited = co_await take_steps(call, edit, progress);
  if (progress.hold == 0) co_return edited;
  cluster::CommandBody release = cluster::HoldBucket{edit.name, progress.hold};
  // If this fails, the leader does it a little later.
  static_cast<void>(co_await carry_out(call, std::move(release)));
  co_return edited;
}

/// A plan assumes that the bucket has keys. Only an empty one can change its type or placement, so
/// such a change is planned from the state in which it is already made.
Task<Result<std::shared_ptr<const cluster::State>>> state_to_plan_from(
    const Services& with, const cluster::BucketEdit& edit) {
  const auto state = with.administration.state();
  if (edit.name.empty()) co_return state;
  const Result<cluster::BucketStep> first = cluster::next_bucket_step(*state, edit, {});
  if (!first) co_return first.error();
  const cluster::BucketProperties present = cluster::bucket(*state, edit.name);
  if (first->kind != cluster::BucketStep::Kind::search ||
      (present.type == edit.properties.type && present.placement == edit.properties.placement))
    co_return state;
  const cluster::KeySearch search = co_await search_keys(with, edit.name);
  cluster::BucketTrial trial(*state, {});
  if (const Status tried = trial.run(edit, search); !tried) co_return tried.error();
  co_return std::make_shared<const cluster::State>(trial.state());
}

/// The empty name stands for the defaults.
Task<HttpResponse> plan_bucket(const Call& call, cluster::BucketEdit set,
                               std::vector<std::string> risks) {
  constexpr Duration planning_time = 60s;
  const Services& with = call.services;
  const auto state = with.administration.state();
  const auto start = co_await state_to_plan_from(with, set);
  if (!start) co_return problem_response(problem_of(start.error(), false), call.asked);
  cluster::Administration::Planner planner = [from = *start,
                                              set](const cluster::PlanKnowledge& known) {
    return cluster::plan_bucket_change(*from, set.name, set.properties, known);
  };
  Result<cluster::TopologyPlan> plan =
      co_await with.administration.plan_with(std::move(planner), with.clock.now() + planning_time);
  if (!plan) co_return problem_response(problem_of(plan.error(), false), call.asked);
  call.caller.describe_change("dry run: nothing was changed");
  plan->warnings.insert(plan->warnings.begin(), risks.begin(), risks.end());
  const ShardSizes sizes = co_await measure_shards(with, buckets_of(plan->regions.shards));
  co_return json_response(call.asked,
                          bucket_plan_json(*state, set.name, set.properties, *plan, sizes));
}

/// The risks to future writes: those of the edit's `durability` and `w` alone.
std::vector<std::string> write_risks(const Services& with, cluster::BucketEdit edit) {
  const cluster::BucketProperties wanted =
      std::exchange(edit.properties, cluster::bucket(*with.administration.state(), edit.name));
  edit.properties.durability = wanted.durability;
  edit.properties.n = std::max(edit.properties.n, wanted.n);
  if (wanted.n > 1) edit.properties.w = wanted.w;
  return risks_of(with, edit);
}

/// An empty bucket has no keys at risk, so only the warnings in `kept` remain.
Task<void> drop_risks_if_empty(const Call& call, std::vector<std::string>& risks,
                               const std::vector<std::string>& kept) {
  // A node that hangs must not make a finished change time out.
  const Duration time = wants_warnings(call) ? looking_time : looking_time / 2;
  const cluster::KeySearch search = co_await search_keys(call.services, call.name.bucket, time);
  if (!search.found && !search.failure && search.silent.empty()) risks = kept;
}

Task<Checked<HttpResponse>> configure_bucket(const Call& call, EditMethod method, bool overwrites) {
  const Services& with = call.services;
  cluster::BucketEdit edit{cluster::BucketEdit::Kind::configure, call.name.bucket};
  if (const std::string* const restore = query_value(call, "replace")) {
    const Checked<std::uint64_t> id = read_restore_id(*restore);
    if (!id) co_return id.error();
    edit.kind = cluster::BucketEdit::Kind::replace;
    edit.restore = *id;
  }
  const auto before = with.administration.state();
  if (edit.restore == 0)
    edit.basis = overwrites ? cluster::overwriting_basis(*before, edit.name)
                            : cluster::bucket_basis(*before, edit.name);
  // A replacement inherits nothing from the bucket, so it is read like one without a name.
  Checked<Edited<cluster::BucketProperties>> wanted = parse_bucket_edit(
      call.request.body.view(), *before, edit.restore != 0 ? std::string() : edit.name, method);
  if (!wanted) co_return wanted.error();
  edit.properties = std::move(wanted->properties);
  if (!call.caller.route()->path.starts_with("/v1/backup/"))  // a restore repeats an earlier choice
    if (auto problem = settle_scope(call.request.body.view(), *before,
                                    cluster::bucket(*before, edit.name), edit.properties))
      co_return *std::move(problem);
  std::vector<std::string> risks = risks_of(with, edit);
  const bool may_be_empty = !risks.empty() && !is_strong_bucket(with, edit.name) &&
                            silent_nodes(with, edit.name, *with.administration.liveness()).empty();
  risks.insert(risks.end(), wanted->warnings.begin(), wanted->warnings.end());
  if (wants_warnings(call)) {
    if (may_be_empty) co_await drop_risks_if_empty(call, risks, wanted->warnings);
    co_return *warnings_response(call, risks);
  }
  const Checked<bool> dry_run = wants_flag(call, "dry_run");
  if (!dry_run) co_return dry_run.error();
  if (*dry_run) co_return co_await plan_bucket(call, std::move(edit), risks);
  const bool creates = !cluster::is_configured(*with.administration.state(), edit.name) ||
                       (edit.properties.conflicts == cluster::Conflicts::strong &&
                        !is_strong_bucket(with, edit.name));
  std::vector<std::string> kept = write_risks(with, edit);
  kept.insert(kept.end(), wanted->warnings.begin(), wanted->warnings.end());
  const Status edited = co_await edit_bucket(call, std::move(edit));
  if (!edited) co_return bucket_change_problem(edited.error());
  if (may_be_empty && risks != kept) co_await drop_risks_if_empty(call, risks, kept);
  const auto state = with.administration.state();
  co_return with_warnings(
      json_response(call.asked, bucket_json(*state, call.name.bucket), creates ? 201 : 200), risks);
}

/// Before `change` first spreads the defaults over several regions, gives its scope to the
/// configured buckets that will follow them. While those are in one region, it has no effect.
Task<Status> pass_on_scope(const Call& call, cluster::SetDefaults change) {
  const auto state = call.services.administration.state();
  const cluster::Scope scope = change.properties.scope;
  if (scope_of_followers(*state) || change.properties.regions.size() < 2 ||
      scope == cluster::Scope::local)
    co_return Status();
  cluster::State trial = *state;
  if (const auto tried = cluster::apply(trial, {change, {}}); !tried) co_return tried.error();
  for (const auto& [name, bucket] : state->buckets) {
    if (bucket.dropped || bucket.properties.scope != cluster::Scope::local ||
        !cluster::takes_values(bucket.properties) ||
        !cluster::follows_defaults(bucket.properties, state->defaults))
      continue;
    cluster::BucketEdit edit{.name = name,
                             .properties = bucket.properties,
                             .basis = cluster::bucket_basis(*state, name)};
    edit.properties.scope = scope;
    const Status edited = co_await edit_bucket(call, std::move(edit));
    if (!edited) co_return edited;
  }
  co_return Status();
}

Task<Checked<HttpResponse>> configure_defaults(const Call& call, EditMethod /*method*/,
                                               bool /*overwrites*/) {
  const auto state = call.services.administration.state();
  Checked<cluster::BucketProperties> wanted = parse_defaults(call.request.body.view(), *state);
  if (!wanted) co_return wanted.error();
  cluster::CommandBody command = cluster::SetDefaults{*wanted, cluster::defaults_basis(*state)};
  const std::vector<std::string> risks = risks_of(call.services, command);
  if (wants_warnings(call)) co_return *warnings_response(call, risks);
  const Checked<bool> dry_run = wants_flag(call, "dry_run");
  if (!dry_run) co_return dry_run.error();
  cluster::BucketEdit edit{.properties = *std::move(wanted)};
  if (*dry_run) co_return co_await plan_bucket(call, std::move(edit), risks);
  const Status passed_on = co_await pass_on_scope(call, std::get<cluster::SetDefaults>(command));
  if (!passed_on) co_return bucket_change_problem(passed_on.error());
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return bucket_change_problem(applied.error());
  co_return with_warnings(get_buckets(call), risks);
}

}  // namespace

Task<Status> create_strong_bucket(const Call& call, cluster::BucketProperties properties,
                                  std::uint64_t basis) {
  const Services& with = call.services;
  strong::KeyCheck has_keys = [&with, bucket = call.name.bucket, properties] {
    return has_eventual_keys(with, bucket, properties);
  };
  const Status created = co_await with.strong_admin.create(
      strong_admin_request(call, basis), std::move(properties), std::move(has_keys));
  if (!created) co_return strong_change_error(created.error());
  call.caller.describe_change("strong bucket " + call.name.bucket + " was created");
  co_return Status();
}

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
  return offering_patch(json_response(call.asked, bucket_json(*state, call.name.bucket)));
}

Task<HttpResponse> put_defaults(Call call) {
  return edit_properties(std::move(call), configure_defaults);
}

Task<HttpResponse> put_bucket(Call call) {
  return edit_properties(std::move(call), configure_bucket);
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
  const Checked<bool> ignores = wants_flag(call, "ignore_unreachable");
  if (!ignores) co_return problem_response(ignores.error(), call.asked);
  const Checked<bool> discards = wants_flag(call, "discard_unsaved");
  if (!discards) co_return problem_response(discards.error(), call.asked);
  if (!*ignores && !wants_warnings(call))
    if (const auto problem = co_await problem_with_silent_quorum(call))
      co_return problem_response(*problem, call.asked);
  if (*keeps) co_return co_await truncate_bucket(std::move(call), *discards);
  cluster::BucketEdit edit{cluster::BucketEdit::Kind::drop, call.name.bucket};
  std::vector<std::string> risks = risks_of(call.services, edit);
  if (auto response = warnings_response(call, risks)) co_return *std::move(response);
  Removal removal{cluster::DropBucket{call.name.bucket}, [&] { return edit_bucket(call, edit); },
                  *discards};
  const Status dropped = co_await remove_when_saved(call, std::move(removal), risks);
  if (!dropped) co_return problem_with_bucket(dropped.error(), call.asked);
  co_return with_warnings(new_response(204, call.asked), risks);
}

}  // namespace ouro::api
