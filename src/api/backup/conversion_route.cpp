// POST /v1/backup/conversions/{bucket}: the steps of `ouro bucket convert`. Each can be repeated.
#include "api/admin/cluster_problem.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/admin/restore_conflicts.hpp"
#include "api/backup/conversion_json.hpp"
#include "api/backup/fenced_requests.hpp"
#include "api/http/restore_id.hpp"
#include "api/http/routes.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "api/strong/failure_problem.hpp"
#include "base/base64.hpp"
#include "cluster/state/edit_basis.hpp"
#include "kv/model/sessions.hpp"
#include "kv/model/write_guard.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"
#include "strong/service.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

using cluster::ConversionStep;

constexpr Duration conversion_wait = std::chrono::seconds(10);
constexpr Duration conversion_peer_wait = std::chrono::seconds(2);
constexpr Duration conversion_poll = std::chrono::milliseconds(20);

Problem conversion_problem(const Error& error) {
  if (error.code == ErrorCode::exists) return Problem(409, "restore_conflict", error.message);
  Problem problem = problem_of(error, true);
  problem.retryable = problem.retryable || error.code == ErrorCode::busy;
  return problem;
}

/// Takes the steps up to the replacement on a copy of the metadata.
Status try_conversion(cluster::State state, cluster::ConvertBucket command) {
  for (const ConversionStep step : {ConversionStep::begin, ConversionStep::stage,
                                    ConversionStep::fence, ConversionStep::replace}) {
    command.step = step;
    if (const auto applied = cluster::apply(state, {command, {}}); !applied) return applied.error();
  }
  return {};
}

/// Serves one request. Borrows the call.
class ConversionCall {
 public:
  using Outcome = Task<std::optional<Problem>>;

  ConversionCall(const Call& call, std::uint64_t lock)
      : call_(call), with_(call.services), bucket_(call.name.bucket), command_{bucket_, lock} {}

  /// The task is not valid if there is no such step.
  Outcome take(std::string_view step) {
    if (step == "plan") return plan();
    if (step == "begin") return begin();
    if (step == "stage") return commit(ConversionStep::stage);
    if (step == "drain") return drain();
    if (step == "remember") return remember();
    if (step == "replace") return commit(ConversionStep::replace);
    if (step == "revert") return commit(ConversionStep::revert);
    if (step == "finish") return finish();
    if (step == "cancel") return commit(ConversionStep::cancel);
    return {};
  }

  std::string response() const {
    return conversion_json(*with_.administration.state(), bucket_, found_);
  }

 private:
  std::optional<Problem> read_target(const cluster::State& state) {
    auto target = parse_conversion(call_.request.body.view(), state, bucket_);
    if (!target) return target.error();
    found_.target = *std::move(target);
    if (!found_.target) return std::nullopt;
    command_.target = *found_.target;
    command_.basis = cluster::bucket_basis(state, bucket_);
    if (state.conversions.contains(bucket_)) return std::nullopt;
    if (with_.former_keys.is_draining(*with_.metadata.view(), bucket_))
      return conversion_problem(
          {ErrorCode::busy, "keys that were written before bucket " + bucket_ +
                                " was configured may still be moving into it: try again once all "
                                "nodes have been up for some minutes"});
    if (const Status tried = try_conversion(state, command_); !tried)
      return conversion_problem(tried.error());
    return std::nullopt;
  }

  Outcome plan() {
    call_.caller.describe_change("dry run: nothing was changed");
    const auto state = with_.administration.state();
    if (auto problem = read_target(*state); problem || !found_.target) co_return problem;
    const cluster::Conversion* const running = cluster::find_conversion(*state, bucket_);
    // An abort, which has no body, needs no other node.
    if (running != nullptr && (running->replaced || call_.request.body.empty()))
      co_return std::nullopt;
    found_.unreachable =
        absent_holders(*state, bucket_, [this](NodeId node) { return with_.reachable(node); });
    if (!found_.unreachable.empty()) co_return std::nullopt;
    DocumentRequest vitals{"vitals"};
    found_.vitals =
        co_await with_.documents.of_all(std::move(vitals), std::string(), conversion_peer_wait);
    co_return co_await find_leases();
  }

  Outcome find_leases() {
    if (with_.metadata.view()->strong(bucket_) == nullptr) co_return std::nullopt;
    strong::Target target{bucket_, with_.clock.now() + conversion_wait};
    strong::InventoryCall only_leases;
    auto inventory = co_await with_.strong.inventory(std::move(target), 0, std::move(only_leases));
    if (!inventory) co_return problem_of(inventory.error());
    found_.inventory = std::move(*inventory);
    co_return std::nullopt;
  }

  Outcome begin() {
    if (auto problem = read_target(*with_.administration.state()); problem || !found_.target)
      co_return problem;
    found_.target.reset();
    co_return co_await commit(ConversionStep::begin);
  }

  // A node that has applied `stage`, the entry after the lock, has the lock on disk.
  Outcome drain() {
    const auto state = with_.administration.state();
    const std::set<NodeId> drained =
        co_await with_.strong_admin.drain(state->epoch, with_.clock.now() + conversion_wait);
    const auto has_drained = [&drained](NodeId node) { return drained.contains(node); };
    if (auto waiting = problem_with_drain(*state, bucket_, has_drained)) co_return waiting;
    found_.parts = request_parts(*state, bucket_);
    command_.fence.birth = with_.clock.wall() + kv::birth_lead_max;
    const std::optional<Problem> problem = co_await commit(ConversionStep::fence);
    if (problem) co_return problem;
    co_return co_await find_leases();
  }

  Outcome remember() {
    const auto state = with_.administration.state();
    const cluster::Conversion* const running = cluster::find_conversion(*state, bucket_);
    if (running == nullptr || running->lock != command_.lock ||
        running->step != ConversionStep::fence)
      co_return Problem(409, "restore_conflict",
                        "this run has not drained bucket " + bucket_ + ", or has lost its lock");
    const auto part = parse_integer<unsigned>(parameter("part"));
    Result<std::string> cursor = decode_base64(parameter("cursor"), Base64::url);
    if (!part || *part >= request_parts(*state, bucket_) || !cursor)
      co_return bad_parameter("part and cursor must be as the previous responses say");
    command_.fence = running->fence;
    const Checked<std::string> next =
        co_await fence_requests(call_, *part, *cursor, command_.fence);
    if (!next) co_return next.error();
    found_.cursor = encode_base64(*next, Base64::url);
    if (command_.fence == running->fence) co_return std::nullopt;
    co_return co_await commit(ConversionStep::fence);
  }

  // Sessions that begin after the unlock must be born after the fence.
  Outcome finish() {
    const auto view = with_.metadata.view();
    const cluster::RetryFence* const fence = view->retry_fence(bucket_);
    const WallTime now = with_.clock.wall();
    if (fence != nullptr && fence->birth > now) {
      const std::chrono::microseconds early(std::min(fence->birth - now, kv::birth_lead_max));
      co_await sleep_until(with_.clock, with_.clock.now() + early);
    }
    co_return co_await commit(ConversionStep::finish);
  }

  /// Also waits until the shards that the step drops are sealed.
  Outcome commit(ConversionStep step) {
    command_.step = step;
    auto state = with_.administration.state();
    const cluster::Conversion* const running = cluster::find_conversion(*state, bucket_);
    const bool empties = step == ConversionStep::replace || step == ConversionStep::revert;
    const std::string dropped = empties || running == nullptr ? bucket_ : running->staging();
    cluster::CommandBody body = command_;
    const Result<cluster::Applied> applied = co_await carry_out(call_, std::move(body));
    if (!applied) co_return conversion_problem(applied.error());
    const Instant deadline = with_.clock.now() + conversion_wait;
    while (true) {
      state = with_.administration.state();
      const bool sealing = step != ConversionStep::begin && state->strong.contains(dropped) &&
                           state->strong.at(dropped).phase == cluster::StrongPhase::dropping;
      if (state->epoch >= applied->epoch && !sealing) break;
      if (with_.clock.now() >= deadline || with_.shutdown.stop_requested())
        co_return conversion_problem(
            {ErrorCode::busy, "every shard of bucket " + dropped + " needs a leader to be sealed"});
      co_await sleep_until(with_.clock, with_.clock.now() + conversion_poll);
    }
    if (step != ConversionStep::fence)
      co_await with_.administration.announce(state->epoch,
                                             with_.clock.now() + conversion_peer_wait);
    co_return std::nullopt;
  }

  std::string_view parameter(const char* name) const {
    const std::string* const value = query_value(call_, name);
    return value != nullptr ? std::string_view(*value) : std::string_view();
  }

  const Call& call_;
  const Services& with_;
  const std::string& bucket_;
  cluster::ConvertBucket command_;
  ConversionFindings found_;
};

}  // namespace

Task<HttpResponse> post_conversion_step(Call call) {
  const Services& with = call.services;
  const std::string* const step = query_value(call, "step");
  const std::string* const id = query_value(call, "lock");
  if (step == nullptr || id == nullptr)
    co_return problem_response(bad_parameter("step and lock are required"), call.asked);
  const Checked<std::uint64_t> lock = read_restore_id(*id);
  if (!lock) co_return problem_response(lock.error(), call.asked);
  ConversionCall conversion(call, *lock);
  ConversionCall::Outcome taking = conversion.take(*step);
  if (!taking.valid())
    co_return problem_response(
        bad_parameter(
            "step must be plan, begin, stage, drain, remember, replace, revert, finish or cancel"),
        call.asked);
  const Status ready = co_await with.administration.catch_up(with.clock.now() + conversion_wait);
  if (!ready) co_return problem_response(problem_of(ready.error(), false), call.asked);
  const std::optional<Problem> problem = co_await std::move(taking);
  if (problem) co_return problem_response(*problem, call.asked);
  co_return json_response(call.asked, conversion.response());
}

}  // namespace ouro::api
