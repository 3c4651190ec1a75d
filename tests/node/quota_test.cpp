// Quotas, through a whole simulated cluster.
#include "sim/run.hpp"
#include "tests/node/quota_clients.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::quota_test {
namespace {

using namespace std::chrono_literals;
using consistency::RestRequest;

TEST_CASE("every kind of bucket closes at its quota and opens again, also with a dead member",
          "[quota]") {
  for (std::size_t kind = 0; kind < QuotaClients::kinds; ++kind) {
    CAPTURE(kind);
    SimCluster world(kind + 1);
    CheckLog log(world.clock());
    QuotaClients clients(world, kind, kind, log);
    clients.create();
    clients.start(15s);
    clients.finish();
    world.kill(NodeId{2});
    world.scheduler().run_for(5s);
    clients.verify();
    const std::string missing = log.counts().missing(QuotaClients::checks());
    CAPTURE(log.violations(), missing);
    CHECK(log.violations().empty());
    CHECK(missing.empty());
  }
}

struct Limited {
  /// Gives bucket b these properties and a quota of 1000 bytes.
  explicit Limited(const std::string& properties = "") {
    REQUIRE(world.wait(30s, [this] { return world.serving().size() == 3; }));
    REQUIRE(status({"PUT", "/v1/buckets/b", R"({"quota":1000)" + properties + "}"}) / 100 == 2);
    pass(3s);
  }
  consistency::RestResponse ask(RestRequest request) {
    request.fields.emplace_back("Content-Type", "application/json");
    return sim::run(world.scheduler(), sim::outside, transport.send(0, std::move(request)), 1min)
        .value_or(consistency::RestResponse());
  }
  unsigned status(RestRequest request) { return ask(std::move(request)).status; }
  unsigned put(const std::string& name, std::size_t bytes) {
    return status({"PUT", "/v1/kv/" + name, std::string(bytes, 'x')});
  }
  bool advises(const std::string& code) { return ask({"GET", "/v1/overview"}).body.contains(code); }
  void pass(Duration time = 10s) { world.scheduler().run_for(time); }

  SimCluster world{1};
  SimTransport transport{world};
};

TEST_CASE("a value in a full bucket can shrink but not grow", "[quota]") {
  for (const char* const properties : {"", R"(,"conflict":"strong")"}) {
    Limited bucket(properties);
    REQUIRE(bucket.put("b/k", 2000) == 201);
    bucket.pass();
    CHECK(bucket.put("b/k", 2001) == 409);
    CHECK(bucket.put("b/k", 1999) == 204);
    CHECK(bucket.put("b/empty", 0) == 409);
    CHECK(bucket.put("other/k", 2000) == 201);
  }
}

TEST_CASE("the retry of the write that filled a bucket is acknowledged", "[quota]") {
  for (const char* const properties : {"", R"(,"conflict":"strong")"}) {
    Limited bucket(properties);
    RestRequest write("PUT", "/v1/kv/b/k", std::string(2000, 'x'));
    write.fields.emplace_back("Idempotency-Key", "once");
    REQUIRE(bucket.status(write) == 201);
    REQUIRE(bucket.put("b/k", 1500) == 204);
    bucket.pass();
    CHECK(bucket.status(write) / 100 == 2);
  }
}

TEST_CASE("a transaction in a full bucket may add as much as it deletes", "[quota]") {
  Limited bucket(R"(,"conflict":"strong","shards":4)");
  REQUIRE(bucket.put("b/k", 2000) == 201);
  bucket.pass();
  const std::string put = R"({"then":[{"op":"put","key":"new","value":"v"})";
  CHECK(bucket.status({"POST", "/v1/txn/b", put + "]}"}) == 409);
  CHECK(bucket.status({"POST", "/v1/txn/b", put + R"(,{"op":"delete","key":"k"}]})"}) == 200);
}

TEST_CASE("a full bucket rejects the whole update of a set that adds members", "[quota]") {
  Limited bucket(R"(,"type":"set")");
  const std::string set = "/v1/kv/b/" + std::string(600, 's');
  REQUIRE(bucket.status({"PATCH", set, R"({"add":["a","b"]})"}) == 204);
  bucket.pass();
  CHECK(bucket.status({"PATCH", set, R"({"add":["c"],"remove":["a"]})"}) == 409);
  CHECK(bucket.status({"GET", set + "?member=a"}) == 200);
  CHECK(bucket.status({"PATCH", set, R"({"remove":["a","b"]})"}) == 204);
}

TEST_CASE("a full bucket opens when its values expire, or when it is truncated", "[quota]") {
  Limited bucket(R"(,"ttl":20)");
  REQUIRE(bucket.put("b/k", 2000) == 201);
  bucket.pass();
  REQUIRE(bucket.put("b/new", 1) == 409);
  SECTION("expiry") { bucket.pass(20s); }
  SECTION("truncation") {
    REQUIRE(bucket.status({"DELETE", "/v1/buckets/b?keep=properties"}) / 100 == 2);
  }
  CHECK(bucket.put("b/new", 1) == 201);
}

TEST_CASE("the default quota applies to each bucket without properties", "[quota]") {
  Limited bucket;
  REQUIRE(bucket.status({"PUT", "/v1/buckets", R"({"defaults":{"quota":1000}})"}) == 200);
  REQUIRE(bucket.put("one/k", 2000) == 201);
  bucket.pass();
  CHECK(bucket.put("one/new", 1) == 409);
  CHECK(bucket.put("two/new", 1) == 201);
}

TEST_CASE("the overview warns before a bucket is full", "[quota]") {
  Limited bucket;
  REQUIRE(bucket.put("b/k", 700) == 201);
  bucket.pass(15s);
  CHECK_FALSE(bucket.advises("quota_near"));
  REQUIRE(bucket.put("b/k", 900) == 204);
  bucket.pass(15s);
  CHECK(bucket.advises("quota_near"));
  REQUIRE(bucket.put("b/k", 1000) == 204);
  bucket.pass(15s);
  CHECK(bucket.advises("quota_exceeded"));
}

}  // namespace
}  // namespace ouro::node::quota_test
