// How the C++ client leaves a node that is cut off, also behind a load balancer.
#include "client/sdk/node_pool.hpp"
#include "tests/integration/sdk_fixture.hpp"
#include "tests/support/catch.hpp"

#include <ouro/client.hpp>

#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::sdk::sdk_failover_cases {

using namespace std::chrono_literals;
using namespace sdk_fixture;

void strand(const std::string& action) { raw("POST", "/control/strand", action); }

std::string stranded_requests() { return raw("POST", "/control/stranded_requests"); }

TEST_CASE("a drop reaches idle and busy connections, and is not repeated at once") {
  const client::Endpoint node{"db1"};
  NodePool pool({node});
  const auto next_generation = [&] { return pool.take_connection(node, false).generation; };
  NodePool::Connection busy = pool.take_connection(node, false);
  pool.return_connection(node, pool.take_connection(node, false));
  const TimePoint start = TimePoint() + 1h;
  pool.drop_connections(node, start);
  pool.return_connection(node, std::move(busy));
  CHECK(next_generation() == 1);
  pool.drop_connections(node, start + 4s);
  CHECK(next_generation() == 1);
  pool.drop_connections(node, start + 5s);
  CHECK(next_generation() == 2);
}

TEST_CASE("a write leaves a cut-off node behind a balancer, with the same idempotency key") {
  for (const std::string action : {"no_quorum", "no_leader", "no_grants", "unknown"}) {
    CAPTURE(action);
    const Bucket bucket = proxied("eventual");
    bucket.get("balanced").value();
    strand(action);
    script("pass*");
    CHECK(verdict(bucket.put("balanced", "v")) == "ok");
    CHECK(seen() == "2 2 1");
  }
}

TEST_CASE("one failure closes every connection to a cut-off node") {
  const Bucket bucket = proxied("eventual");
  const auto use_four_connections = [&bucket] {
    const auto poll = [&bucket] { bucket.watch({.prefix = "idle/"}).value().next(500ms).value(); };
    std::vector<std::future<void>> polls(4);
    for (std::future<void>& each : polls) each = std::async(std::launch::async, poll);
    for (std::future<void>& each : polls) each.get();
  };
  use_four_connections();
  strand("no_quorum");
  bucket.get("pooled").value();
  use_four_connections();
  CHECK(stranded_requests() == "1");
}

TEST_CASE("overload opens no connection") {
  const Bucket bucket = proxied("eventual");
  script("refuse refuse refuse");
  CHECK(verdict(bucket.put("overloaded", "v")) == "ok");
  CHECK(seen() == "4 1 1");
  script("item_refuse item_refuse");
  CHECK(verdict(bucket.batch({Operation::get("overloaded")})[0]) == "ok");
  CHECK(seen() == "3 1 0");
}

TEST_CASE("a batch leaves a node that fails its operations for lack of a quorum") {
  for (const bool discover : {false, true}) {
    CAPTURE(discover);
    const Bucket bucket = proxied("eventual", 30s, discover);
    bucket.get("left").value();
    strand("item_no_quorum");
    script(discover ? "item_no_quorum*" : "pass*");
    CHECK(verdict(bucket.batch({Operation::put("left", "v")})[0]) == "ok");
    CHECK(stranded_requests() == "1");
  }
}

TEST_CASE("a watch leaves a node that is cut off, full or silent, and misses nothing") {
  const auto run = [](const std::string& name, const std::string& action, bool discover) {
    CAPTURE(name, action, discover);
    const std::string key = "moved/" + action + (discover ? "/member" : "/balancer");
    Watch watch = proxied(name, 30s, discover).watch({.prefix = key}).value();
    strand(action);
    script(discover ? action + "*" : "pass*");
    direct(name).put(key, "v").value();
    std::optional<Event> event = watch.next(500ms).value();
    if (!event) event = watch.next(30s).value();
    CHECK(event.value_or(Event()).key == key);
    CHECK(stranded_requests() == "1");
  };
  for (const char* const name : {"eventual", "strong"})
    for (const char* const action : {"no_quorum", "refuse"})
      for (const bool discover : {false, true}) run(name, action, discover);
  run("strong", "hang", false);
}

TEST_CASE("renewals and lock waits leave a bad node behind a balancer") {
  {
    const Lock lock = Lock::acquire(proxied("strong"), "renewed", {.ttl = 4s}).value();
    strand("no_leader");
    CHECK(!lock.wait_until_lost(5s));
    CHECK(stranded_requests() == "1");
  }
  const Bucket bucket = proxied("strong");
  script("no_leader refuse", "POST /v1/locks");
  CHECK(verdict(Lock::acquire(bucket, "awaited", {.ttl = 300s})) == "ok");
  CHECK(seen() == "3 3 0");
}

}  // namespace ouro::sdk::sdk_failover_cases
