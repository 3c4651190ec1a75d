#include "api/http/probe_response.hpp"

#include "api/http/json.hpp"

#include <string>

namespace ouro::api {

HttpResponse probe_response(const Asked& asked, std::string_view word,
                            const std::vector<HealthCheck>& checks, bool verbose) {
  const bool well = is_well(checks);
  const unsigned status = well ? 200 : 503;
  HttpResponse response;
  if (verbose) {
    response = new_response(status, asked);
    response.set("Content-Type", "text/plain; charset=utf-8");
    set_body(response, asked, SharedBytes(health_text(checks)));
  } else {
    std::vector<std::string> reasons, warnings;
    for (const HealthCheck& check : checks) {
      if (!check.problem.empty()) reasons.push_back(check.problem);
      if (!check.warning.empty()) warnings.push_back(check.warning);
    }
    const std::string verdict = (well ? "" : "not ") + std::string(word);
    response = json_response(asked, health_json(verdict, reasons, warnings), status);
  }
  if (!well) response.set("Retry-After", "1");
  return response;
}

}  // namespace ouro::api
