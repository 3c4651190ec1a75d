#include "api/admin/risks_json.hpp"

#include "api/http/json_parts.hpp"

namespace ouro::api {

bool wants_warnings(const Call& call) {
  const std::string* const value = query_value(call, "dry_run");
  return value != nullptr && *value == "warnings";
}

std::optional<HttpResponse> warnings_response(const Call& call,
                                              const std::vector<std::string>& risks) {
  if (query_value(call, "dry_run") == nullptr) return std::nullopt;
  if (!wants_warnings(call))
    return problem_response(Problem(400, "bad_parameter", "dry_run must be \"warnings\""),
                            call.asked);
  call.caller.describe_change("dry run: nothing was changed");
  return json_response(call.asked, dump_json(Json{{"warnings", risks}}));
}

HttpResponse with_warnings(HttpResponse response, const std::vector<std::string>& risks) {
  for (const std::string& risk : risks) add_warning(response, risk);
  return response;
}

}  // namespace ouro::api
