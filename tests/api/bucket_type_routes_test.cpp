// The property `type` in the routes of buckets.
#include "base/feature.hpp"
#include "tests/api/bench.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace bucket_type_routes_test {
namespace {

using namespace ouro;
using namespace ouro::api;
using cluster::BucketContent;
using cluster::BucketType;

struct Typed : Bench {
  Typed() {
    state().feature_level = feature_level_base;
    peers.all_there = true;
  }
  cluster::State& state() { return *administration.now; }
  void configure(BucketType type) { state().buckets["b"].properties.type = type; }
  HttpResponse put(std::string body) {
    return ask(HttpMethod::put, "/v1/buckets/b", std::move(body));
  }
  const cluster::SetBucket& proposed() const {
    REQUIRE(administration.asked.has_value());
    return std::get<cluster::SetBucket>(*administration.asked);
  }
};

bool says(const HttpResponse& response, std::string_view text) {
  return response.body.view().contains(text);
}

TEST_CASE("a bucket's type is shown, and can be sent back") {
  Typed bench;
  CHECK(bench.json("/v1/buckets/b")["type"] == "value");
  for (const auto& [type, word] :
       {std::pair(BucketType::document, "document"), std::pair(BucketType::counter, "counter"),
        std::pair(BucketType::set, "set")}) {
    bench.configure(type);
    const auto shown = bench.json("/v1/buckets/b");
    CHECK(shown["type"] == word);
    CHECK(bench.json("/v1/buckets")["buckets"][0]["type"] == word);
    CHECK(bench.put(shown.dump()).status == 200);
    CHECK(bench.proposed().properties.type == type);
  }
  CHECK(bench.lister.asked.empty());
}

TEST_CASE("an impossible type is rejected before the bucket is searched or suspended") {
  Typed bench;
  for (const char* body : {R"({"type":"list"})", R"({"type":""})", R"({"type":1})"}) {
    CAPTURE(body);
    CHECK(bench.put(body).status == 400);
  }
  for (const char* body :
       {R"({"type":"set","conflict":"lww"})", R"({"type":"counter","conflict":"strong"})",
        R"({"type":"document","require_context":true})"}) {
    CAPTURE(body);
    const HttpResponse response = bench.put(body);
    CHECK(response.status == 422);
    CHECK(says(response, "cannot be combined"));
  }
  CHECK(bench.lister.asked.empty());
  CHECK_FALSE(bench.administration.asked);
}

TEST_CASE("a typed bucket does not inherit the defaults that its type excludes") {
  Typed bench;
  bench.state().defaults.conflicts = cluster::Conflicts::lww;
  bench.state().defaults.ttl_seconds = 60;
  CHECK(bench.put(R"({"type":"counter"})").status == 201);
  CHECK(bench.proposed().properties.conflicts == cluster::Conflicts::siblings);
  CHECK(bench.proposed().properties.ttl_seconds == 60);
  CHECK(bench.put(R"({"type":"value"})").status == 201);
  CHECK(bench.proposed().properties.conflicts == cluster::Conflicts::lww);
  bench.state().defaults = {};
  bench.state().defaults.require_context = true;
  CHECK(bench.put(R"({"type":"counter"})").status == 201);
  CHECK_FALSE(bench.proposed().properties.require_context);
}

TEST_CASE("a change of type looks for keys again while writes are suspended") {
  Typed bench;
  CHECK(bench.put(R"({"type":"set"})").status == 201);
  CHECK(bench.proposed().content == BucketContent::nothing);
  CHECK(bench.proposed().hold == bench.administration.applied->epoch);
  kv::Listing found;
  found.items.resize(1);
  bench.lister.pages = {kv::Listing(), found};
  bench.put(R"({"type":"set"})");
  CHECK(bench.proposed().content == BucketContent::some);
  // A body that omits the type asks for `value`.
  bench.configure(BucketType::set);
  bench.lister.pages = {found};
  bench.put(R"({"ttl":60})");
  CHECK(bench.proposed().content == BucketContent::some);
}

TEST_CASE("while a node is down only a new bucket can get a type") {
  Typed bench;
  bench.peers.all_there = false;
  bench.configure(BucketType::value);
  const HttpResponse refused = bench.put(R"({"type":"set"})");
  CHECK(refused.status == 409);
  CHECK(says(refused, "unreachable nodes (n3)"));
  bench.state().buckets = {};
  CHECK(bench.put(R"({"type":"set"})").status == 201);
  CHECK(bench.proposed().content == BucketContent::unseen);
}

TEST_CASE("a request that sets or removes a type waits for the other nodes") {
  Typed bench;
  const auto announced = [&] {
    return std::exchange(bench.administration.announced, std::nullopt) ==
           bench.administration.applied->epoch;
  };
  bench.put(R"({"ttl":60})");
  CHECK_FALSE(announced());
  bench.put(R"({"type":"document"})");
  CHECK(announced());
  bench.configure(BucketType::document);
  bench.put(R"({"type":"value"})");
  CHECK(announced());
  CHECK(bench.ask(HttpMethod::del, "/v1/buckets/b").status == 204);
  CHECK(announced());
}

}  // namespace
}  // namespace bucket_type_routes_test
