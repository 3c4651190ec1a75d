// Every route that takes JSON does work in proportion to its body, whatever the body's shape.
#include "api/access/access_request_json.hpp"
#include "api/admin/openapi.hpp"
#include "api/http/json_reader.hpp"
#include "api/http/route.hpp"
#include "api/keys/from_json.hpp"
#include "base/feature.hpp"
#include "tests/api/bench.hpp"
#include "tests/api/bodies/heap_meter.hpp"
#include "tests/api/bodies/hostile_bodies.hpp"

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace ouro::api::json_bodies_test {
namespace {

using Receiver = std::function<void(std::string)>;
constexpr std::size_t mib = std::size_t{1} << 20;

/// They accept a body and never read it.
const std::set<std::string_view> ignoring_routes{"/v1/cluster/plan", "/v1/anti-entropy/pause",
                                                 "/v1/anti-entropy/resume"};

const nlohmann::json& contract() {
  static const nlohmann::json document = nlohmann::json::parse(openapi_json());
  return document;
}

/// Nothing if the contract says that the body is not JSON.
std::optional<nlohmann::json> schema_of(const Route& route) {
  if (route.body_max == 0) return std::nullopt;
  const char* const method = route.method == HttpMethod::put     ? "put"
                             : route.method == HttpMethod::post  ? "post"
                             : route.method == HttpMethod::patch ? "patch"
                                                                 : "delete";
  const nlohmann::json& operation = contract().at("paths").at(std::string(route.path)).at(method);
  nlohmann::json body = operation.value("requestBody", nlohmann::json::object());
  if (body.contains("$ref"))
    body = contract().at(nlohmann::json::json_pointer(body["$ref"].get<std::string>().substr(1)));
  if (!body.contains("content")) return std::optional(nlohmann::json::object());
  if (!body["content"].contains("application/json")) return std::nullopt;
  return std::optional(body["content"]["application/json"].at("schema"));
}

/// Its buckets are strong, or sets for a PATCH, so that the routes read their bodies.
struct StrongBench : Bench {
  StrongBench() {
    cluster::ViewParts parts = three_nodes().parts();
    parts.defaults.conflicts = cluster::Conflicts::strong;
    metadata.set(cluster::View(std::move(parts)));
  }

  HttpResponse send(const Route& route, std::string body) {
    if (route.method == HttpMethod::patch) {
      set_type(cluster::BucketType::set);
      administration.now->feature_level = feature_level_max;
      administration.now->access.users["a"] = cluster::User();
    }
    std::string target(route.path);
    for (std::size_t at = target.find('{'); at != target.npos; at = target.find('{'))
      target.replace(at, target.find('}') + 1 - at, "a");
    if (route.parameters == "lock") target += "?lock=1";
    if (route.path == "/v1/backup/conversions/{bucket}") {
      administration.now->feature_level = feature_level_max;
      target += "?step=begin&lock=1";
    }
    return ask(route.method, target, std::move(body));
  }
};

HeapUse cost_of(const Receiver& receive, std::string body) {
  return heap_use_of([&] { receive(std::move(body)); });
}

/// How the allocations for a body of `size` bytes are excessive; empty if they are not.
std::string excess(const Receiver& receive, const HostileBody& body, std::size_t size) {
  const HeapUse small = cost_of(receive, body.make(size / 10));
  const HeapUse large = cost_of(receive, body.make(size));
  // Ten times the input, and containers that grow by doubling.
  if (large.total > 25 * small.total)
    return "allocates " + std::to_string(large.total) + " bytes, and " +
           std::to_string(small.total) + " for a tenth";
  if (large.peak > (body.one_token ? 12 : 3) * size + 2 * mib)
    return "holds " + std::to_string(large.peak) + " bytes for " + std::to_string(size);
  return {};
}

std::string excess(const Route& route, const HostileBody& body) {
  StrongBench bench;
  return excess([&](std::string text) { bench.send(route, std::move(text)); }, body,
                route.body_max);
}

const Route& route_at(std::string_view path) {
  const auto found = std::ranges::find(routes(), path, &Route::path);
  REQUIRE(found != routes().end());
  return *found;
}

/// `{"list":[` and as many items as fit.
std::string listing(const std::string& list, const std::function<std::string(std::size_t)>& item,
                    std::size_t size) {
  std::string body = "{\"" + list + "\":[" + item(0);
  for (std::size_t i = 1;; ++i) {
    const std::string next = item(i);
    if (body.size() + next.size() + 3 > size) return body + "]}";
    body.append(",").append(next);
  }
}

std::string role_named(std::size_t number) {
  const std::string grant = R"({"bucket":"*","verbs":["read","write","delete","list","watch"]})";
  return R"({"name":"r)" + std::to_string(number) + R"(","grants":[)" +
         repeated(grant + ",", 255 * (grant.size() + 1)) + grant + "]}";
}

std::string user_named(std::size_t number) {
  return R"({"name":"u)" + std::to_string(number) + R"(","roles":[]})";
}

std::string detail_of(std::string_view body) {
  JsonReader reader(body);
  reader.has("a");
  return reader.problem().value_or(Problem()).detail;
}

TEST_CASE("every JSON route rejects a body that is nested too deeply") {
  const std::string body =
      "{\"x\":" + std::string(json_nesting_max, '[') + std::string(json_nesting_max, ']') + "}";
  for (const Route& route : routes()) {
    if (!schema_of(route)) continue;
    const HttpResponse response = StrongBench().send(route, body);
    CAPTURE(route.path, response.body.view());
    if (ignoring_routes.contains(route.path))
      CHECK(StrongBench().send(route, "?").status == 200);
    else
      CHECK(response.body.view().contains("nested more than"));
  }
}

TEST_CASE("every JSON route allocates in proportion to its body") {
  std::size_t tried = 0;
  for (const Route& route : routes()) {
    const std::optional<nlohmann::json> schema = schema_of(route);
    if (!schema) continue;
    for (const HostileBody& body : hostile_bodies(contract(), *schema)) {
      const std::string fault = excess(route, body);
      CAPTURE(route.path, body.name, fault);
      CHECK(fault.empty());
      ++tried;
    }
  }
  CHECK(tried > 300);
}

TEST_CASE("a route that parsed its body without limits would fail") {
  const Receiver unbounded = [](const std::string& text) {
    CHECK(nlohmann::json::parse(text).is_object());
  };
  for (const HostileBody& body : hostile_bodies(contract(), nlohmann::json::object())) {
    if (body.name != "a wide member in {" && body.name != "distinct members in {") continue;
    CHECK_FALSE(excess(unbounded, body, mib).empty());
  }
}

TEST_CASE("an import of valid entries ends where a cluster's limits are exceeded") {
  const Route& route = route_at("/v1/auth/import");
  const auto users = [](std::size_t size) { return listing("users", user_named, size); };
  const auto roles = [](std::size_t size) { return listing("roles", role_named, size); };
  CHECK(excess(route, {"users", users}).empty());
  const Receiver parse = [](const std::string& text) {
    CHECK(parse_access_import(text).error().code == "body_too_large");
  };
  CHECK(cost_of(parse, roles(route.body_max)).peak < 2 * route.body_max);
  const auto imported = parse_access_import(roles(mib));
  REQUIRE(imported.has_value());
  CHECK(imported->roles.at("r50")->grants.size() == 256);
}

TEST_CASE("an import rejects what is not a list of entries") {
  for (const char* const body :
       {R"([[{}]])", R"({"roles":{}})", R"({"users":[[]]})", R"({"groups":[]})",
        R"({"groups":[{}]})", R"({"users":[],"users":[]})"}) {
    CAPTURE(body);
    CHECK(parse_access_import(body).error().code == "bad_body");
  }
}

TEST_CASE("no field of a batch operation is multiplied") {
  for (const std::string name : {"op", "bucket", "key", "w", "context"}) {
    const auto long_text = [&name](std::size_t size) {
      return R"({"ops":[{"op":"get",")" + name + R"(":")" + std::string(size - 40, '?') + "\"}]}";
    };
    CAPTURE(name);
    CHECK(excess(route_at("/v1/batch"), {name, long_text}).empty());
  }
  const auto repeating = [](std::size_t size) {
    const auto operation = [](std::size_t) {
      return "{" + repeated(R"("ttl":1,)", 20'000) + R"("op":"put"})";
    };
    return listing("ops", operation, size);
  };
  CHECK(excess(route_at("/v1/batch"), {"ttl", repeating}).empty());
}

TEST_CASE("the limits of depth and values are exact") {
  const auto nested = [](std::size_t depth) {
    return "{\"a\":" + std::string(depth - 1, '[') + std::string(depth - 1, ']') + "}";
  };
  const auto wide = [](std::size_t values) {
    return "{\"a\":[" + repeated("0,", 2 * (values - 3)) + "0]}";
  };
  CHECK(detail_of(nested(json_nesting_max)).empty());
  CHECK(detail_of(nested(json_nesting_max + 1)) == "the body is nested more than 64 levels deep");
  CHECK(detail_of(wide(json_values_max)).empty());
  CHECK(detail_of(wide(json_values_max + 1)) == "the body has more than 10000 JSON values");
}

TEST_CASE("a body is read as the JSON library reads it") {
  for (const std::string value : {"[1,-2,3.5,true,null,{\"b\":{},\"c\":[[]],\"b\":7}]",
                                  "\t[\r\n\"\\\\\",\n\"\\\"\"\n]", "[\"a\nb\"]", "[\"\\\"\t\"]",
                                  "[\"\\\n\"]", "[1\n2]", "[\"\\u00fc\"]", "[\"\xff\"]", "[1,]"}) {
    const std::string body = "{\"a\":" + value + "}";
    CAPTURE(body);
    try {
      const nlohmann::json expected = nlohmann::json::parse(body);
      CHECK(nlohmann::json(JsonReader(std::string_view(body)).objects("a")) == expected["a"]);
    } catch (const nlohmann::json::parse_error&) {
      CHECK(detail_of(body).contains("syntax error at byte"));
    }
  }
  CHECK(detail_of(R"({"a":[1,]})").ends_with("at byte 9"));
  CHECK(detail_of(std::string("\xef\xbb\xbf{}") + '\0').empty());
  CHECK(detail_of(R"({"a":1e999})") == "the body has a number that is out of range");
}

}  // namespace
}  // namespace ouro::api::json_bodies_test
