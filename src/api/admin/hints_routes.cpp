// What an operator does about writes that are kept for nodes which were away.
#include "api/admin/hints_request_json.hpp"
#include "api/http/routes.hpp"
#include "kv/repair/region_sync.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration telling_time = 5s;
constexpr Duration shard_sync_poll = 100ms;

Task<Status> sync_shards(const Services& with, NodeId target, Instant deadline) {
  strong::CatchUp progress{target};
  while (true) {
    const std::vector<strong::ShardLag> lags =
        co_await with.strong_admin.find_lag(progress, deadline, with.shutdown);
    if (lags.empty()) break;
    if (with.shutdown.stop_requested())
      co_return Error{ErrorCode::closed, "this node is shutting down: use another node"};
    if (with.clock.now() + shard_sync_poll >= deadline) {
      const strong::ShardLag& first = lags.front();
      std::string text = "the node has not caught up yet with shard " +
                         std::to_string(first.shard) + " of bucket " + first.bucket;
      if (first.leaderless) text += ", which has no leader";
      if (lags.size() > 1) text += " (and " + std::to_string(lags.size() - 1) + " more)";
      co_return Error{ErrorCode::timeout, text};
    }
    co_await sleep_until(with.clock, with.clock.now() + shard_sync_poll);
  }
  co_return Status();
}

/// Waits for the node or the region of `request`.
Task<Status> sync_target(const Services& with, HintsRequest request, Instant deadline) {
  const auto view = with.metadata.view();
  const kv::SyncMode mode = request.quorum ? kv::SyncMode::quorum : kv::SyncMode::all;
  Status synced;
  if (request.region)
    synced =
        co_await kv::sync_region(with.hints, with.clock, view, *request.region, mode, deadline);
  if (request.target) synced = co_await with.hints.sync(*request.target, mode, deadline);
  if (synced && request.target) synced = co_await sync_shards(with, *request.target, deadline);
  for (const cluster::Node& node : view->nodes())
    if (synced && view->region_of(node.id) == request.region && view->is_in_ring(node))
      synced = co_await sync_shards(with, node.id, deadline);
  co_return synced;
}

Task<HttpResponse> set_paused(Call call, bool paused) {
  const Services& with = call.services;
  const Checked<HintsRequest> request =
      parse_hints_request(call.request.body.view(), *with.metadata.view());
  if (!request) co_return problem_response(request.error(), call.asked);
  if (request->region)
    co_return problem_response(
        Problem(400, "bad_body", "\"region\" applies only to /v1/hints/sync"), call.asked);
  if (request->quorum)
    co_return problem_response(
        Problem(400, "bad_body", "\"quorum\" applies only to /v1/hints/sync"), call.asked);
  const Status done =
      co_await with.hints.pause(request->target, paused, with.clock.now() + telling_time);
  if (!done) {
    Problem problem(503, "members_unreachable", done.error().message);
    problem.retryable = true;
    co_return problem_response(problem, call.asked);
  }
  co_return json_response(call.asked, paused ? R"({"paused":true})" : R"({"paused":false})");
}

}  // namespace

Task<HttpResponse> pause_hints(Call call) { return set_paused(std::move(call), true); }
Task<HttpResponse> resume_hints(Call call) { return set_paused(std::move(call), false); }

Task<HttpResponse> sync_hints(Call call) {
  const Services& with = call.services;
  const Checked<HintsRequest> request =
      parse_hints_request(call.request.body.view(), *with.metadata.view());
  if (!request) co_return problem_response(request.error(), call.asked);
  if (!request->target && !request->region)
    co_return problem_response(
        Problem(400, "bad_body", "specify the node to wait for, such as {\"target\":\"n3\"}"),
        call.asked);
  const Instant deadline = with.clock.now() + std::chrono::milliseconds(request->timeout_ms);
  const Status synced = co_await sync_target(with, *request, deadline);
  if (synced) co_return json_response(call.asked, R"({"synced":true})");
  Problem problem(504, "not_synced", synced.error().message);
  problem.retryable = true;
  co_return problem_response(problem, call.asked);
}

}  // namespace ouro::api
