#include "api/admin/hints_request_json.hpp"

#include "api/http/json_reader.hpp"

#include <string>
#include <utility>

namespace ouro::api {
namespace {

constexpr std::uint64_t timeout_most = 3'600'000;

}  // namespace

Checked<HintsRequest> parse_hints_request(std::string_view body, const cluster::View& view) {
  JsonReader reader(body.empty() ? "{}" : body);
  HintsRequest request;
  if (reader.has("target")) {
    const std::string name = reader.text("target");
    if (const cluster::Node* const node = view.node_named(name))
      request.target = node->id;
    else
      reader.fail(Problem(404, "unknown_node",
                          "there is no node named \"" + name.substr(0, 80) + "\" in this cluster"));
  }
  if (reader.has("region")) {
    const std::string name = reader.text("region");
    request.region = view.region_named(name);
    if (request.target) reader.fail("specify either \"target\" or \"region\"");
    if (!request.region)
      reader.fail(
          Problem(404, "unknown_region",
                  "there is no region named \"" + name.substr(0, 80) + "\" in this cluster"));
  }
  if (reader.has("quorum")) request.quorum = reader.flag("quorum");
  if (reader.has("timeout_ms")) request.timeout_ms = reader.number("timeout_ms");
  if (request.timeout_ms > timeout_most) reader.fail("\"timeout_ms\" is at most one hour");
  if (auto problem = reader.problem()) return *std::move(problem);
  return request;
}

}  // namespace ouro::api
