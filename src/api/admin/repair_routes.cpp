// Anti-entropy, and what every replica holds of a key.
#include "api/admin/cluster_request_json.hpp"
#include "api/admin/repair_json.hpp"
#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration report_time = 5s;

Problem unavailable() {
  return Problem(404, "no_such_route", "anti-entropy is not available on this node");
}

Task<HttpResponse> pause(Call call, bool paused) {
  kv::RepairDesk* const repair = call.services.repair;
  if (repair == nullptr) co_return problem_response(unavailable(), call.asked);
  const Status done = co_await repair->pause(paused);
  if (!done) {
    Problem problem(503, "members_unreachable", done.error().message);
    problem.retryable = true;
    co_return problem_response(problem, call.asked);
  }
  co_return json_response(call.asked, paused ? R"({"paused":true})" : R"({"paused":false})");
}

}  // namespace

Task<HttpResponse> get_key_report(Call call) {
  const Services& with = call.services;
  if (with.forensics == nullptr) co_return problem_response(unavailable(), call.asked);
  const kv::Outcome<kv::KeyReport> report =
      co_await with.forensics->examine(call.name, with.clock.now() + report_time);
  if (!report) co_return problem_response(problem_of(report.error()), call.asked);
  co_return json_response(
      call.asked, key_report_json(*report, call.name, with.clock.wall(), *with.metadata.view()));
}

Task<HttpResponse> pause_anti_entropy(Call call) { return pause(std::move(call), true); }
Task<HttpResponse> resume_anti_entropy(Call call) { return pause(std::move(call), false); }

Task<HttpResponse> run_anti_entropy(Call call) {
  kv::RepairDesk* const repair = call.services.repair;
  if (repair == nullptr) co_return problem_response(unavailable(), call.asked);
  const std::uint32_t arcs = call.services.metadata.view()->ring().arc_count();
  const Checked<std::optional<ring::Arc>> arc = parse_arc(call.request.body.view(), arcs);
  if (!arc) co_return problem_response(arc.error(), call.asked);
  const kv::RepairStatus status = co_await repair->status(false);
  if (status.paused)
    co_return problem_response(
        Problem(409, "paused",
                "anti-entropy is paused on this node: resume it first (ouro repair resume)"),
        call.asked);
  co_await repair->run(*arc);
  co_return json_response(call.asked, R"({"running":true})");
}

}  // namespace ouro::api
