#include "api/admin/openapi.hpp"
#include "api/http/route.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <string>
#include "api/http/header_policy.hpp"

namespace contract_test {

using namespace ouro;
using namespace ouro::api;

namespace {

std::string method_name(HttpMethod method) {
  if (method == HttpMethod::put) return "put";
  if (method == HttpMethod::post) return "post";
  if (method == HttpMethod::patch) return "patch";
  return method == HttpMethod::del ? "delete" : "get";
}

std::set<std::string> words(std::string_view text) {
  std::set<std::string> found;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(' '), text.size());
    found.insert(std::string(text.substr(0, end)));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return found;
}

/// The names of an operation's parameters in the query, or in another `place`.
std::set<std::string> query_of(const nlohmann::json& contract, const nlohmann::json& operation,
                               const std::string& place = "query") {
  std::set<std::string> names;
  for (const nlohmann::json& entry : operation.value("parameters", nlohmann::json::array())) {
    const nlohmann::json& parameter =
        entry.contains("$ref")
            ? contract.at(nlohmann::json::json_pointer(entry["$ref"].get<std::string>().substr(1)))
            : entry;
    if (parameter["in"] == place) names.insert(parameter["name"].get<std::string>());
  }
  return names;
}

}  // namespace

TEST_CASE("the contract has every route with its parameters, and no others") {
  const auto contract = nlohmann::json::parse(openapi_json());
  std::set<std::string> served;
  for (const Route& route : routes()) {
    const std::string path(route.path);
    const std::string method = method_name(route.method);
    CAPTURE(path, method);
    served.insert(method + " " + path);
    REQUIRE(contract["paths"].contains(path));
    REQUIRE(contract["paths"][path].contains(method));
    const nlohmann::json& operation = contract["paths"][path][method];
    if (route.parameters != "*") CHECK(query_of(contract, operation) == words(route.parameters));
    if (operation.contains("requestBody")) CHECK(route.body_max > 0);
    for (const std::string& name : query_of(contract, operation, "header")) {
      CAPTURE(name);
      HttpHead head;
      head.fields.emplace_back(name, "1");
      CHECK_FALSE(problem_with_headers(head, route));
    }
  }
  for (const auto& [path, methods] : contract["paths"].items())
    for (const char* method : {"get", "put", "post", "patch", "delete"}) {
      CAPTURE(path, method);
      if (methods.contains(method)) CHECK(served.contains(std::string(method) + " " + path));
    }
}

}  // namespace contract_test
