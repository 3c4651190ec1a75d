#include "api/http/router.hpp"

#include "tests/support/catch.hpp"

namespace router_test {

using namespace ouro;
using namespace ouro::api;

namespace {

struct Routed {
  std::string_view path;  // of the route
  kv::KeyName name;
  Query query;
};

Checked<Routed> route(HttpMethod method, const std::string& target) {
  const Checked<Match> match = find_route(method, target);
  if (!match) return match.error();
  Checked<Named> named = read_target(*match, target);
  if (!named) return named.error();
  return Routed{match->route->path, std::move(named->name), std::move(named->query)};
}

Routed must_route(HttpMethod method, const std::string& target) {
  CAPTURE(target);
  const Checked<Routed> routed = route(method, target);
  REQUIRE(routed.has_value());
  return *routed;
}

Problem must_refuse(HttpMethod method, const std::string& target) {
  CAPTURE(target);
  const Checked<Routed> routed = route(method, target);
  REQUIRE(!routed.has_value());
  return routed.error();
}

}  // namespace

TEST_CASE("a key is everything after its bucket, decoded once") {
  const Routed routed = must_route(HttpMethod::get, "/v1/kv/cities/a/b%2Fc%2541//");
  CHECK(routed.path == "/v1/kv/{bucket}/{key}");
  CHECK(routed.name.bucket == "cities");
  CHECK(routed.name.key == "a/b/c%41//");
}

TEST_CASE("a key may have any bytes") {
  const Routed routed = must_route(HttpMethod::put, "/v1/kv/b/%00%ff%20+");
  CHECK(routed.name.key == std::string("\0\xff +", 4));
}

TEST_CASE("a key may be named in the query instead of the path, but not in both") {
  const Routed routed = must_route(HttpMethod::del, "/v1/kv/~../?w=1&key=..%2Fa%2541");
  CHECK(routed.name.bucket == "..");
  CHECK(routed.name.key == "../a%41");
  CHECK(routed.query == Query{{"w", "1"}});
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/?key=").code == "key_missing");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/?key=" + std::string(4097, 'k')).status == 414);
  for (const char* const target : {"/v1/kv/b/k?key=k", "/v1/kv/b/?key=a&key=b", "/v1/kv/b?key=a"})
    CHECK(must_refuse(HttpMethod::get, target).code == "bad_parameter");
}

TEST_CASE("the query is no part of the key") {
  const Routed routed = must_route(HttpMethod::get, "/v1/kv/b/k?r=1&timeout=20");
  CHECK(routed.name.key == "k");
  REQUIRE(routed.query.size() == 2);
  CHECK(routed.query[1].first == "timeout");
  CHECK(routed.query[1].second == "20");
}

TEST_CASE("a target in absolute form names the same resource") {
  CHECK(must_route(HttpMethod::get, "http://host:1/v1/ring").path == "/v1/ring");
  CHECK(must_route(HttpMethod::get, "http://host").path == "/");
}

TEST_CASE("fixed resources are found by their exact path") {
  CHECK(must_route(HttpMethod::get, "/").path == "/");
  CHECK(must_route(HttpMethod::head, "/livez").path == "/livez");
  CHECK(must_route(HttpMethod::get, "/readyz").path == "/readyz");
  CHECK(must_route(HttpMethod::get, "/v1/cluster").path == "/v1/cluster");
  CHECK(must_refuse(HttpMethod::get, "/livez/").status == 404);
}

TEST_CASE("locate takes a name as kv does") {
  const Routed routed = must_route(HttpMethod::get, "/v1/ring/locate/b/x/y");
  CHECK(routed.path == "/v1/ring/locate/{bucket}/{key}");
  CHECK(routed.name.key == "x/y");
}

TEST_CASE("an unknown path is answered with what exists nearby") {
  const Problem problem = must_refuse(HttpMethod::get, "/v1/rings");
  CHECK(problem.status == 404);
  CHECK(problem.code == "no_such_route");
  CHECK(problem.detail.find("/v1/ring/locate/{bucket}/{key}") != std::string::npos);
}

TEST_CASE("what a client typed is shown without its control characters") {
  const Problem problem = must_refuse(HttpMethod::get, "/x\x1b[31m" + std::string(300, 'y'));
  CHECK(problem.detail.find('\x1b') == std::string::npos);
  CHECK(problem.detail.size() < 300);
}

TEST_CASE("a wrong method is told which there are") {
  const Problem kv = must_refuse(HttpMethod::post, "/v1/kv/b/k");
  CHECK(kv.status == 405);
  CHECK(kv.allow == "GET, HEAD, PUT, DELETE, PATCH");
  CHECK(kv.detail.ends_with("POST with ?add=N"));
  CHECK(must_refuse(HttpMethod::put, "/v1/ring").allow == "GET, HEAD");
}

TEST_CASE("a parameter that the route does not have, or has once only, is named") {
  const Problem unknown = must_refuse(HttpMethod::get, "/v1/kv/b/k?rr=1");
  CHECK(unknown.code == "bad_parameter");
  CHECK(unknown.detail.find("\"rr\"") != std::string::npos);
  CHECK(unknown.detail.find("timeout") != std::string::npos);
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/k?r=1&r=1").detail == "r is given twice");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/k?w=1").code == "bad_parameter");
}

TEST_CASE("names outside their bounds are refused by name") {
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/").code == "key_missing");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/").code == "no_such_route");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv//k").code == "bad_bucket");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/a%20b/k").code == "bad_bucket");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/" + std::string(256, 'b') + "/k").code ==
        "bad_bucket");
  CHECK(must_refuse(HttpMethod::get, "/v1/kv/b/%zz").code == "bad_target");
}

TEST_CASE("a key of 4096 bytes is served and one of 4097 is too long") {
  CHECK(must_route(HttpMethod::get, "/v1/kv/b/" + std::string(4096, 'k')).name.key.size() == 4096);
  std::string escaped;
  for (int i = 0; i < 4096; ++i) escaped += "%41";
  CHECK(must_route(HttpMethod::get, "/v1/kv/b/" + escaped).name.key.size() == 4096);
  const Problem problem = must_refuse(HttpMethod::get, "/v1/kv/b/" + escaped + "k");
  CHECK(problem.status == 414);
  CHECK(problem.code == "key_too_long");
}

}  // namespace router_test
