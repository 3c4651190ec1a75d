#include "api/admin/hints_request_json.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace ouro::api {
namespace {

constexpr std::uint64_t timeout_most = 3'600'000;

Problem bad_body(std::string detail) { return Problem(400, "bad_body", std::move(detail)); }

}  // namespace

Checked<HintsRequest> parse_hints_request(std::string_view body, const cluster::View& view) {
  const auto object = nlohmann::json::parse(body.empty() ? "{}" : body, nullptr, false);
  if (!object.is_object()) return bad_body("the body must be a JSON object");
  HintsRequest request;
  for (const auto& [name, value] : object.items()) {
    if (name == "target" && value.is_string()) {
      const std::string node = value.get<std::string>();
      const cluster::Node* const found = view.node_named(node);
      if (found == nullptr)
        return Problem(404, "unknown_node",
                       "there is no node named \"" + node.substr(0, 80) + "\" in this cluster");
      request.target = found->id;
    } else if (name == "timeout_ms" && value.is_number_unsigned() &&
               value.get<std::uint64_t>() <= timeout_most) {
      request.timeout_ms = value.get<std::uint64_t>();
    } else {
      return bad_body("\"" + name.substr(0, 80) +
                      "\" is unknown or invalid: the fields are \"target\" (a node name) and "
                      "\"timeout_ms\" (at most one hour)");
    }
  }
  return request;
}

}  // namespace ouro::api
