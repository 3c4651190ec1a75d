// What an operator does about writes that are kept for nodes which were away.
#include "api/admin/hints_request_json.hpp"
#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration telling_time = 5s;

Task<HttpResponse> set_paused(Call call, bool paused) {
  const Services& with = call.services;
  const Checked<HintsRequest> request =
      parse_hints_request(call.request.body.view(), *with.metadata.view());
  if (!request) co_return problem_response(request.error(), call.asked);
  const Status done =
      co_await with.hints->pause(request->target, paused, with.clock.now() + telling_time);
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
  if (!request->target)
    co_return problem_response(
        Problem(400, "bad_body", "specify the node to wait for, such as {\"target\":\"n3\"}"),
        call.asked);
  const Instant deadline = with.clock.now() + std::chrono::milliseconds(request->timeout_ms);
  const Status synced = co_await with.hints->sync(*request->target, deadline);
  if (synced) co_return json_response(call.asked, R"({"synced":true})");
  Problem problem(504, "not_synced", synced.error().message);
  problem.retryable = true;
  co_return problem_response(problem, call.asked);
}

}  // namespace ouro::api
