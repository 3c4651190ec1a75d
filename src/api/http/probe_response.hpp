// The response of /livez, /readyz and /startupz. Pure.
#pragma once

#include "api/http/health.hpp"
#include "api/http/respond.hpp"
#include "runtime/http.hpp"

#include <string_view>
#include <vector>

namespace ouro::api {

/// 200 with the status `word`, or 503 with the reasons. If `verbose`, every check as text.
HttpResponse probe_response(const Asked& asked, std::string_view word,
                            const std::vector<HealthCheck>& checks, bool verbose);

}  // namespace ouro::api
