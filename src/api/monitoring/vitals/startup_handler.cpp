#include "api/monitoring/vitals/startup_handler.hpp"

#include "api/http/probe_response.hpp"
#include "api/http/version.hpp"
#include "api/monitoring/metrics/exposition.hpp"
#include "runtime/coroutine.hpp"

namespace ouro::api {
namespace {

HttpResponse startup_problem(const Asked& asked, Problem problem) {
  problem.retryable = problem.status == 408 || problem.status == 503;
  problem.retry_after = problem.status == 503 ? 1 : 0;
  return problem_response(problem, asked);
}

}  // namespace

Asked StartupHandler::asked(HttpMethod method) {
  return {method, "startup-" + std::to_string(++requests_)};
}

// No response depends on a body, so none is read.
HttpHandler::Admission StartupHandler::admit(const HttpHead& head) {
  Admission admission;
  if (head.chunked || head.content_length > 0) admission.refusal = respond(head);
  return admission;
}

Task<HttpResponse> StartupHandler::answer(HttpRequest& request) {
  HttpResponse response = respond(request.head);
  response.close = true;
  co_return response;
}

HttpResponse StartupHandler::refuse(unsigned status, std::string_view code,
                                    std::string_view detail) {
  HttpResponse response =
      startup_problem(asked(HttpMethod::get), {status, std::string(code), std::string(detail)});
  response.close = true;
  return response;
}

HttpResponse StartupHandler::respond(const HttpHead& head) {
  const std::string_view path = head.target.substr(0, head.target.find('?'));
  const bool verbose = head.target.find("verbose", path.size()) != std::string_view::npos;
  if (head.method == HttpMethod::get || head.method == HttpMethod::head) {
    if (path == "/livez") return probe_response(asked(head.method), "alive", {}, verbose);
    if (path == "/startupz") return probe_response(asked(head.method), "started", {}, verbose);
    if (path == "/readyz")
      return probe_response(asked(head.method), "ready", {{state_.check, state_.problem}}, verbose);
    if (path == "/metrics" && serves_metrics_) return metrics(head);
  }
  return startup_problem(asked(head.method), {503, "starting", state_.problem});
}

HttpResponse StartupHandler::metrics(const HttpHead& head) {
  const MetricsFormat format = metrics_format(head.field("Accept"));
  Exposition out(format);
  out.gauge("ouro_build_info", "Version of the running build; always 1.");
  out.sample(1, {{"version", std::string(version())}});
  out.gauge("ouro_storage_rebuilding_ratio",
            "Share of the ring that is being rebuilt from other replicas after corruption.");
  out.sample(state_.rebuilding);
  const Asked request = asked(head.method);
  HttpResponse response = new_response(200, request);
  vary_by_accept(response);
  response.set("Content-Type", std::string(content_type_of(format)));
  set_body(response, request, SharedBytes(std::move(out).finish()));
  return response;
}

}  // namespace ouro::api
