// Responds to probes while a node cannot serve yet, so that its supervisor does not kill it.
#pragma once

#include "api/http/respond.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {

struct StartupState {
  std::string problem;            ///< Why the node does not serve.
  double rebuilding = 0;          ///< The share of its arcs that it has yet to fetch, 0 to 1.
  std::string check = "storage";  ///< The name of the check that /readyz?verbose shows as failed.
};

/// /livez and /startupz succeed, /readyz fails with the problem, and other requests get a retryable
/// 503. Every response closes its connection. For one event loop.
class StartupHandler final : public HttpHandler {
 public:
  /// Credentials cannot be checked yet, so /metrics is served only if it needs none.
  explicit StartupHandler(bool serves_metrics) : serves_metrics_(serves_metrics) {}

  void set_state(StartupState state) { state_ = std::move(state); }

  Admission admit(const HttpHead& head) override;
  Task<HttpResponse> answer(HttpRequest& request) override;
  HttpResponse refuse(unsigned status, std::string_view code, std::string_view detail) override;

 private:
  Asked asked(HttpMethod method);
  HttpResponse respond(const HttpHead& head);
  HttpResponse metrics(const HttpHead& head);

  const bool serves_metrics_;
  StartupState state_;
  std::uint64_t requests_ = 0;
};

}  // namespace ouro::api
