#include "cluster/apply/apply.hpp"
#include "tests/api/bench.hpp"

namespace bucket_routes_test {

using namespace ouro;
using namespace ouro::api;

namespace {

const cluster::BucketProperties& set_properties(const Bench& bench) {
  REQUIRE(bench.administration.asked.has_value());
  return std::get<cluster::SetBucket>(*bench.administration.asked).properties;
}

}  // namespace

TEST_CASE("a bucket that was never configured works by the defaults") {
  Bench bench;
  const auto bucket = bench.json("/v1/buckets/users");
  CHECK(bucket["name"] == "users");
  CHECK(bucket["configured"] == false);
  CHECK(bucket["n"] == 3);
  CHECK(bucket["r"] == "quorum");
  CHECK(bucket["conflict"] == "siblings");
  CHECK(bench.json("/v1/buckets")["buckets"].empty());
  CHECK(bench.json("/v1/buckets")["defaults"]["durability"] == "disk");
}

TEST_CASE("a bucket is configured by what differs from the defaults") {
  Bench bench;
  const HttpResponse response = bench.ask(
      HttpMethod::put, "/v1/buckets/users",
      R"({"n":2,"w":1,"conflict":"lww","durability":"os","ttl":60,"placement":"/","sloppy":false})");
  CHECK(response.status == 201);
  const cluster::BucketProperties& properties = set_properties(bench);
  CHECK(properties.n == 2);
  CHECK(properties.r == 0);
  CHECK(properties.w == 1);
  CHECK(properties.conflicts == cluster::Conflicts::lww);
  CHECK(properties.durability == cluster::Durability::os);
  CHECK(properties.ttl_seconds == 60);
  CHECK(properties.placement == "/");
  CHECK(!properties.sloppy);
  CHECK(properties.siblings_max == 64);
}

TEST_CASE("the cluster is told whether a bucket has keys, where that matters") {
  Bench bench;
  bench.peers.all_there = true;
  const auto content = [&] {
    return std::get<cluster::SetBucket>(*bench.administration.asked).content;
  };
  bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"ttl":60})");
  CHECK(bench.lister.asked.empty());
  for (const char* body : {R"({"n":2})", R"({"placement":"/"})", R"({"r":1,"w":3})"}) {
    CAPTURE(body);
    kv::Listing more;
    more.more = true;
    kv::Listing found;
    found.items.resize(1);
    bench.lister.pages = {more, found};
    bench.ask(HttpMethod::put, "/v1/buckets/users", body);
    CHECK(content() == cluster::BucketContent::some);
    bench.lister.pages = {more, kv::Listing()};
    bench.ask(HttpMethod::put, "/v1/buckets/users", body);
    CHECK(content() == cluster::BucketContent::nothing);
  }
}

TEST_CASE("a bucket goes nowhere while nobody can tell whether it has keys") {
  Bench bench;
  bench.peers.all_there = true;
  kv::Failure failure;
  failure.detail = "n2 cannot read";
  for (const char* body : {R"({"n":2})", R"({"placement":"/"})"}) {
    CAPTURE(body);
    bench.lister.pages = {failure};
    const HttpResponse refused = bench.ask(HttpMethod::put, "/v1/buckets/users", body);
    CHECK(refused.status == 409);
    CHECK(refused.body.view().find("n2 cannot read") != std::string_view::npos);
    CHECK_FALSE(bench.administration.asked);
  }
  // Nor do writes to it wait any longer.
  bench.administration.applied->epoch = 7;
  bench.lister.pages = {kv::Listing(), failure};
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})").status == 409);
  CHECK(std::get<cluster::HoldBucket>(*bench.administration.asked).release == 7);
  // Other quorums lose nothing: the cluster is to take care.
  bench.lister.pages = {failure};
  bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"r":1,"w":3})");
  CHECK(std::get<cluster::SetBucket>(*bench.administration.asked).content ==
        cluster::BucketContent::some);
}

TEST_CASE("a node that does not answer may have keys of a bucket that was configured") {
  Bench bench;  // in which n3 does not
  cluster::State& state = *bench.administration.now;
  state.buckets["users"] = {};
  for (const char* body : {R"({"n":2})", R"({"placement":"/"})"}) {
    CAPTURE(body);
    const HttpResponse refused = bench.ask(HttpMethod::put, "/v1/buckets/users", body);
    CHECK(refused.status == 409);
    CHECK(refused.body.view().find("unreachable nodes (n3)") != std::string_view::npos);
    CHECK_FALSE(bench.administration.asked);
  }
  // Other quorums lose nothing, and miss no write that two nodes have acknowledged.
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"r":1,"w":3})").status == 200);
  CHECK(std::get<cluster::SetBucket>(*bench.administration.asked).content ==
        cluster::BucketContent::nothing);
  // Unless it was given up.
  state.members.at(NodeId(3)).lost = true;
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"placement":"/"})").status == 200);
}

TEST_CASE("a new bucket is made as it is wanted while a node is down") {
  Bench bench;
  cluster::State& state = *bench.administration.now;
  const auto content = [&] {
    return std::get<cluster::SetBucket>(*bench.administration.asked).content;
  };
  for (const char* body : {R"({"n":2})", R"({"placement":"/"})"}) {
    CAPTURE(body);
    CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", body).status == 201);
    CHECK(content() == cluster::BucketContent::unseen);
  }
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"r":1,"w":3})").status == 201);
  CHECK(content() == cluster::BucketContent::nothing);
  // Not while so many are down as can acknowledge a write among themselves.
  state.defaults.w = 1;
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})").status == 409);
  // Who only asked to join has no keys.
  state.table.seats.erase(NodeId(3));
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})").status == 201);
}

// What was written between a look at the bucket and its new place was lost.
TEST_CASE("a bucket that seems empty is looked at again while writes to it wait") {
  Bench bench;
  bench.peers.all_there = true;
  bench.administration.applied->epoch = 1;
  const auto set = [&] { return std::get<cluster::SetBucket>(*bench.administration.asked); };
  kv::Listing found;
  found.items.resize(1);
  bench.lister.pages = {kv::Listing(), found};
  bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})");
  CHECK(set().content == cluster::BucketContent::some);
  CHECK(set().hold == 1);
  bench.lister.pages = {found};
  bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})");
  CHECK(set().hold == 0);  // writes never waited
  // Nothing was changed: then somebody must let the writes go on.
  bench.administration.applied->changed = false;
  bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})");
  CHECK(std::get<cluster::HoldBucket>(*bench.administration.asked).release == 1);
}

TEST_CASE("a bucket that is being changed tells how far it is") {
  Bench bench;
  cluster::State& state = *bench.administration.now;
  cluster::SetBucket set{"users", state.defaults, cluster::BucketContent::some};
  set.properties.n = 1;
  REQUIRE(cluster::apply(state, {set, {}}).has_value());
  const auto bucket = bench.json("/v1/buckets/users");
  CHECK(bucket["n"] == 3);
  CHECK(bucket["change"]["n"] == 1);
  CHECK(bucket["change"]["arcs_done"] == 0);
  CHECK(bucket["change"]["arcs"] == state.arc_count());
  CHECK(bench.json("/v1/buckets")["buckets"][0]["change"]["aborting"] == false);
  CHECK_FALSE(bench.json("/v1/buckets/others").contains("change"));
}

TEST_CASE("a bucket with more replicas than there are nodes is taken and says so") {
  Bench bench;
  cluster::SetBucket set{"users", bench.administration.now->defaults};
  set.properties.n = 5;
  REQUIRE(cluster::apply(*bench.administration.now, {set, {}}).has_value());
  const auto bucket = bench.json("/v1/buckets/users");
  REQUIRE(bucket["warnings"].size() == 1);
  CHECK(
      bucket["warnings"][0] ==
      "n is 5, but there are 3 nodes: keys have at most that many replicas until more nodes join");
  CHECK(bench.json("/v1/buckets")["buckets"][0]["warnings"] == bucket["warnings"]);
  CHECK_FALSE(bench.json("/v1/buckets/others").contains("warnings"));
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", bucket.dump()).status == 200);
}

TEST_CASE("a bucket is truncated, whether it was configured or not") {
  Bench bench;
  CHECK(bench.ask(HttpMethod::del, "/v1/buckets/users?keep=properties").status == 204);
  REQUIRE(bench.administration.asked.has_value());
  CHECK(std::get<cluster::TruncateBucket>(*bench.administration.asked).name == "users");
}

TEST_CASE("what is shown of a bucket may be sent back") {
  Bench bench;
  const std::string shown = bench.json("/v1/buckets/users").dump();
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", shown).status == 201);
  CHECK(set_properties(bench) == cluster::BucketProperties());
}

TEST_CASE("a body that is wrong configures nothing") {
  Bench bench;
  for (const char* body : {"[]", "{", R"({"m":3})", R"({"n":"3"})", R"({"conflict":"mine"})",
                           R"({"durability":"tape"})", R"({"sloppy":1})", R"({"r":"most"})"}) {
    CAPTURE(body);
    CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", body).status == 400);
  }
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets/users", std::string(60000, '[')).status == 400);
  CHECK(!bench.administration.asked);
}

TEST_CASE("a misspelt property is told with those that there are") {
  Bench bench;
  const HttpResponse response = bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"tll":60})");
  CHECK(response.body.view().find("\\\"tll\\\"; valid fields: ") != std::string_view::npos);
  CHECK(response.body.view().find("ttl") != std::string_view::npos);
}

TEST_CASE("what the cluster refuses is told with its reason") {
  Bench bench;
  bench.administration.applied = Error{ErrorCode::invalid_argument, "n cannot change"};
  const HttpResponse response = bench.ask(HttpMethod::put, "/v1/buckets/users", R"({"n":2})");
  CHECK(response.status == 422);
  CHECK(nlohmann::json::parse(response.body.view())["detail"] == "n cannot change");
}

TEST_CASE("the defaults are changed as a whole document") {
  Bench bench;
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets", R"({"n":3})").status == 400);
  CHECK(bench.ask(HttpMethod::put, "/v1/buckets", R"({"defaults":{"w":1}})").status == 200);
  REQUIRE(bench.administration.asked.has_value());
  CHECK(std::get<cluster::SetDefaults>(*bench.administration.asked).properties.w == 1);
}

TEST_CASE("a bucket is dropped if it has properties or keys") {
  Bench bench;
  bench.peers.all_there = true;
  const HttpResponse response = bench.ask(HttpMethod::del, "/v1/buckets/users");
  CHECK(response.status == 404);
  CHECK(nlohmann::json::parse(response.body.view())["code"] == "unknown_bucket");
  CHECK(!bench.administration.asked);
  kv::Listing found;
  found.items.resize(1);
  bench.lister.pages = {found};
  CHECK(bench.ask(HttpMethod::del, "/v1/buckets/users").status == 204);
  REQUIRE(bench.administration.asked.has_value());
  CHECK(std::get<cluster::TruncateBucket>(*bench.administration.asked).name == "users");
  bench.administration.now->buckets["users"] = {};
  CHECK(bench.ask(HttpMethod::del, "/v1/buckets/users").status == 204);
  CHECK(std::get<cluster::DropBucket>(*bench.administration.asked).name == "users");
}

}  // namespace bucket_routes_test
