// The routes below /v1/cluster/autopilot.
#include "api/admin/autopilot_json.hpp"
#include "api/admin/cluster_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/cluster_request_json.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

Task<HttpResponse> control_autopilot(Checked<cluster::CommandBody> command, Call call) {
  if (!command) co_return problem_response(command.error(), call.asked);
  const Result<cluster::Applied> applied = co_await api::carry_out(call, *std::move(command));
  if (!applied) co_return problem_response(problem_of(applied.error(), true), call.asked);
  co_return json_response(call.asked, applied_json(*applied));
}

}  // namespace

Task<HttpResponse> get_autopilot(Call call) {
  const Services& with = call.services;
  const Instant deadline = with.clock.now() + std::chrono::seconds(2);
  const Result<cluster::AutopilotReport> report = co_await with.administration.autopilot(deadline);
  co_return json_response(call.asked, autopilot_json(*with.administration.state(), report));
}

Task<HttpResponse> put_autopilot(Call call) {
  Checked<cluster::CommandBody> command = parse_autopilot_settings(call.request.body.view());
  return control_autopilot(std::move(command), std::move(call));
}

Task<HttpResponse> unmark_autopilot(Call call) {
  Checked<cluster::CommandBody> command = parse_unmark(call.request.body.view());
  return control_autopilot(std::move(command), std::move(call));
}

Task<HttpResponse> admit_member(Call call) {
  Checked<cluster::CommandBody> command = parse_admit(call.request.body.view());
  return control_autopilot(std::move(command), std::move(call));
}

Task<HttpResponse> retire_members(Call call) {
  const auto state = call.services.administration.state();
  Checked<cluster::CommandBody> command = parse_retire(call.request.body.view(), *state);
  return control_autopilot(std::move(command), std::move(call));
}

}  // namespace ouro::api
