// The C++ client's choice of nodes. routing_test.py checks it on real clusters.
#include "client/sdk/cluster_identity.hpp"
#include "client/sdk/json_codec.hpp"
#include "client/sdk/retry.hpp"
#include "client/sdk/router.hpp"
#include "client/sdk/routing_table.hpp"
#include "client/sdk/target.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace ouro::sdk::sdk_routing_cases {

using namespace std::chrono_literals;
using Kind = Route::Kind;

/// A client of a, b and c in eu and of x in us. All keys are on x, c and b.
struct Routed {
  explicit Routed(const std::string& seed = "a", bool read_only = false)
      : router({client::Endpoint{seed}}, "", 1) {
    for (const char* const host : {"a", "b", "c"}) topology.members.push_back({{host}, host, "eu"});
    topology.members.push_back({{"x"}, "x", "us"});
    topology.source.host = seed;
    topology.read_only = read_only;
    router.set_topology(topology);
  }

  /// The nodes of `count` requests. "?" marks a probe, and "-" a request that is not routed.
  std::string send(Kind kind, int count = 1, bool probes_respond = true) {
    std::string hosts;
    for (int i = 0; i < count; ++i) {
      const std::optional<Router::Choice> choice =
          router.choose({kind, "b", "k"}, &table, true, now);
      hosts += choice ? choice->node.host : "-";
      if (!choice || !choice->needs_probe) continue;
      hosts += '?';
      if (probes_respond) router.report_probe(choice->node, topology);
    }
    return hosts;
  }

  Topology topology{.cluster = "1", .region = "eu"};
  RoutingTable table{.reads_any = true, .nodes = {"a", "b", "c", "x"}, .ranges = {{3, 2, 1}}};
  Router router;
  TimePoint now = TimePoint() + 1h;
};

TEST_CASE("requests go to the home region's replicas, each of which is probed once") {
  Routed routed;
  CHECK(routed.send(Kind::write, 2) == "c?c");
  CHECK(routed.send(Kind::read, 2) == "b?b");
  CHECK(routed.send(Kind::spread, 4) == "bcab");
  CHECK(routed.send(Kind::pinned, 2) == "bb");
  CHECK(routed.send(Kind::none) == "-");
  routed.table.reads_any = false;
  CHECK(routed.send(Kind::read) == "c");
}

TEST_CASE("the next replica takes over from a failed one until a probe succeeds") {
  Routed routed;
  CHECK(routed.send(Kind::write) == "c?");
  routed.router.report_failure({"c"}, routed.now);
  CHECK(routed.send(Kind::write, 2) == "b?b");
  routed.now += 5s;
  CHECK(routed.send(Kind::write, 2, false) == "c?b");
  routed.now += 5s;
  CHECK(routed.send(Kind::write) == "b");
  routed.now += 5s;
  CHECK(routed.send(Kind::write, 2) == "c?c");
}

TEST_CASE("a client that reaches no member stays with its seed, and probes ever less often") {
  Routed routed("balancer");
  std::string hosts;
  for (int i = 0; i < 8; ++i, routed.now += 5s) hosts += routed.send(Kind::write, 1, false);
  CHECK(hosts == "c?c?-c?---c?");
  CHECK(routed.router.preferred().at(0).host == "balancer");
}

TEST_CASE("only a seed decides the cluster, and another founding is another cluster") {
  ClusterIdentity identity;
  CHECK_FALSE(identity.observe("b.1", 0, false));
  CHECK(identity.observe("a.1", 0, true));
  CHECK(identity.observe("a.1", 0, false));
  for (const char* const other : {"a.2", "b.1", "a", ""})
    CHECK_FALSE(identity.observe(other, 0, true));
  CHECK(identity.current().id == "a.1");
}

TEST_CASE("a late response does not lead back to a cluster that the client has left") {
  ClusterIdentity identity;
  CHECK(identity.observe("a.1", 0, true));
  CHECK(identity.leave(0));
  CHECK_FALSE(identity.observe("a.1", 0, true));
  CHECK(identity.observe("a.2", 1, true));
  CHECK_FALSE(identity.leave(0));
}

TEST_CASE("a routed attempt leaves time for the node in use") {
  CHECK(routed_attempt_limit(30s, true, 10ms).count() == 540);
  CHECK(routed_attempt_limit(200ms, true, 10ms).count() == 50);
  CHECK(routed_attempt_limit(3s, false, 10ms).count() == 1500);
  CHECK(routed_attempt_limit(1ms, false, 10ms).count() == 1);
}

TEST_CASE("a probe rejects a read-only node and an isolated one") {
  Routed routed;
  Topology seen = routed.topology;
  SECTION("read-only") { seen.read_only = true; }
  SECTION("isolated") {
    for (ClusterMember& member : seen.members) member.reachable = member.name == "c";
  }
  CHECK_FALSE(routed.router.report_probe({"c"}, seen));
  CHECK(routed.send(Kind::write) == "c?");
}

TEST_CASE("a client with only read-only seeds is not routed, even after a failover") {
  Routed routed("a", true);
  routed.router.report_response({"b"}, false, routed.now);
  CHECK(routed.send(Kind::read) == "-");
  CHECK(routed.router.preferred().empty());
}

TEST_CASE("routing pauses while a change of the metadata spreads") {
  Routed routed;
  routed.router.report_change(routed.now);
  CHECK(routed.send(Kind::write) == "-");
  routed.now += 2s;
  CHECK(routed.send(Kind::write) == "c?");
}

TEST_CASE("a target yields its bucket and key") {
  const Route route = route_of("PUT", key_path("kv", "..", "a&b/?%") + "&add=1");
  CHECK((route.kind == Kind::write && route.bucket == "~.." && route.key == "a&b/?%"));
  CHECK(route_of("GET", bucket_path("kv", "b") + "?limit=1").kind == Kind::spread);
  CHECK(route_of("POST", "/v1/batch").kind == Kind::spread);
  CHECK(route_of("POST", bucket_path("txn", "b"), "k").key == "k");
  CHECK(route_of("POST", key_path("locks", "b", "k")).key.empty());
  CHECK(route_of("PUT", bucket_path("buckets", "b")).kind == Kind::change);
}

TEST_CASE("routing tables are validated, refreshed after a new epoch, and bounded") {
  const auto decoded = [](const std::string& ranges) {
    return decode_routing_table(R"({"epoch":3,"seed":"ff","nodes":["a"],"ranges":)" + ranges + "}");
  };
  for (const char* const ranges : {"[]", "[[0],[0],[0]]", "[[1]]", "[[-1]]"})
    CHECK_FALSE(decoded(ranges).has_value());
  RoutingTables tables;
  const TimePoint now = TimePoint() + 1h;
  CHECK_FALSE(tables.claim_fetch("0", 3, now));
  tables.expire(true, now);
  for (std::size_t i = 0; i <= RoutingTables::buckets_max; ++i)
    CHECK(tables.claim_fetch(std::to_string(i), 3, now) == (i < RoutingTables::buckets_max));
  tables.store("0", decoded("[[0]]").value());
  CHECK_FALSE(tables.claim_fetch("0", 4, now + 1s));
  CHECK_FALSE(tables.claim_fetch("0", 3, now + 5s));
  CHECK(tables.claim_fetch("0", 4, now + 5s));
  tables.expire(true, now + 2min);
  CHECK(tables.find("0") != nullptr);
  CHECK(tables.claim_fetch("new", 3, now + 2min));
}

}  // namespace ouro::sdk::sdk_routing_cases
