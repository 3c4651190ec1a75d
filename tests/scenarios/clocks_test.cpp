// Wall clocks that are wrong, step, and are set right again.
#include "tests/scenarios/stage.hpp"

#include <string>

namespace ouro::node::clocks_test {
namespace {

using namespace std::chrono_literals;

SimClusterOptions one_or_three(std::uint64_t seed) { return {.nodes = seed % 2 == 0 ? 1U : 3U}; }

void step(Stage& s, NodeId node, Duration by) { s.world.machine(node).wall().jump(by); }

/// How far the date of the key's value is from the true time, in whole seconds.
std::int64_t date_error(Stage& s, NodeId at, const std::string& key) {
  const kv::Outcome<kv::Found> found = s.get(at, {{"b", key}, {}, {}});
  REQUIRE(found);
  REQUIRE(found->values.size() == 1);
  return static_cast<std::int64_t>(found->values[0].modified - s.world.clock().wall()) / 1'000'000;
}

void force_compactions(Stage& s) {
  for (int i = 0; i < 20; ++i) {
    std::string value;
    while (value.size() < 16 << 10) value += s.word();
    REQUIRE(s.put(s.any(), "filler" + std::to_string(i % 4), value));
  }
  s.pass(2s);
}

TEST_CASE("a short error of all clocks destroys no value from before or after it", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed, one_or_three(seed));
    s.pass(until_steady);
    REQUIRE(s.put(s.any(), "before", "v", {.ttl = 3600}));
    s.jump(24h);
    s.pass(3s);
    for (const NodeId node : s.nodes()) CHECK(s.read(node, "before").empty());
    force_compactions(s);
    s.jump(-24h);
    s.pass(2s);
    REQUIRE(s.put(s.any(), "after", "v", {.ttl = 3600}));
    force_compactions(s);
    CHECK(s.agreed("before") == Values{"v"});
    CHECK(s.agreed("after") == Values{"v"});
  });
}

TEST_CASE("a reader whose clock is ahead hides and destroys nothing", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed);
    const bool staged = seed % 2 == 0;
    const NodeId reader = staged ? s.world.add() : s.any();
    s.pass(until_steady);
    REQUIRE(s.put(s.nodes()[0], "k", "v", {.w = 3, .ttl = 40}));
    step(s, reader, staged ? Duration(24h) : Duration(50s));
    CHECK(s.read(reader, "k", 3) == Values{"v"});
    s.pass(3s);
    CHECK(s.read(reader, "k", 3) == Values{"v"});
    CHECK(s.agreed("k") == Values{"v"});
  });
}

TEST_CASE("a node that starts with a wrong clock follows the others from its first request",
          "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed);
    const NodeId node = s.owners("k")[0];
    REQUIRE(s.put(node, "lease", "v", {.w = 3, .ttl = 3600}));
    s.world.kill(node);
    step(s, node, seed % 2 == 0 ? 24h : -24h);
    s.world.start(node);
    REQUIRE(s.put(node, "k", "v"));
    CHECK(s.read(node, "lease") == Values{"v"});
    CHECK(date_error(s, node, "k") == 0);
  });
}

TEST_CASE("a write right after a clock step has the majority's time", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed);
    const NodeId node = s.owners("k")[0];
    step(s, node, seed % 2 == 0 ? 24h : -24h);
    REQUIRE(s.put(node, "k", "v", {.ttl = 5}));
    CHECK(date_error(s, node, "k") == 0);
    s.pass(6s);
    CHECK(s.read(node, "k").empty());
  });
}

TEST_CASE("a value that was dropped by a steady time stays gone when time goes back",
          "[clocks][S-28]") {
  play([](std::uint64_t seed) {
    Stage s(seed);
    s.pass(until_steady);
    REQUIRE(s.put(s.any(), "k", "v", {.w = 3, .ttl = 5}));
    s.pass(7s);
    REQUIRE(s.read(s.any(), "k").empty());
    s.jump(-1h);
    s.pass(2s);
    for (const NodeId node : s.nodes()) CHECK(s.read(node, "k").empty());
  });
}

TEST_CASE("a retry after a clock step does not undo a delete", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed, one_or_three(seed));
    if (seed % 4 >= 2) s.pass(until_steady);
    REQUIRE(s.put(s.any(), "k", "v", {.idempotency_key = "order-1"}));
    s.pass(1s);
    REQUIRE(s.remove(s.any(), "k"));
    s.jump(24h);
    for (const NodeId node : s.nodes())
      REQUIRE(s.put(node, "k", "v", {.idempotency_key = "order-1"}));
    s.jump(-24h);
    s.pass(2s);
    CHECK(s.agreed("k").empty());
  });
}

TEST_CASE("a delete during which all clocks are behind still answers retries", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed, one_or_three(seed));
    REQUIRE(s.put(s.any(), "k", "v", {.idempotency_key = "order-1"}));
    s.jump(-24h);
    s.pass(2s);
    REQUIRE(s.remove(s.any(), "k"));
    s.jump(24h);
    s.pass(until_steady);
    REQUIRE(s.put(s.any(), "k", "v", {.idempotency_key = "order-1"}));
    CHECK(s.agreed("k").empty());
  });
}

TEST_CASE("an attempt on an isolated node whose clock is ahead does not undo a delete",
          "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed);
    const NodeId alone = s.nodes()[0], other = s.nodes()[1];
    s.together({other, s.nodes()[2]});
    step(s, alone, 24h);
    REQUIRE(s.put(alone, "k", "v", {.w = 1, .idempotency_key = "order-1"}));
    REQUIRE(s.put(other, "k", "v", {.idempotency_key = "order-1"}));
    REQUIRE(s.remove(other, "k"));
    const bool rewritten = seed % 2 == 0;
    if (rewritten) REQUIRE(s.put(other, "k", "new"));
    s.heal();
    REQUIRE(s.soon([&] { return s.world.whole(); }));
    CHECK(s.agreed("k") == (rewritten ? Values{"new"} : Values{}));
  });
}

TEST_CASE("TTLs and dates are right after a restart and after writes under a clock that was ahead",
          "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed, one_or_three(seed));
    const Duration error = seed % 4 >= 2 ? 24h : 0h;
    s.jump(error);
    REQUIRE(s.put(s.any(), "k", "old"));
    s.jump(-error);
    for (const NodeId node : s.nodes()) s.world.kill(node);
    for (const NodeId node : s.nodes()) s.world.start(node);
    for (const NodeId node : s.nodes()) s.back(node);
    REQUIRE(s.put(s.any(), "k", "new", {.ttl = 1}));
    CHECK(date_error(s, s.any(), "k") == 0);
    s.pass(1100ms);
    CHECK(s.read(s.any(), "k").empty());
  });
}

TEST_CASE("the last writer wins again once a clock that was ahead is steady", "[clocks]") {
  play([](std::uint64_t seed) {
    Stage s(seed, {.conflicts = cluster::Conflicts::lww});
    const NodeId ahead = s.nodes()[0], other = s.nodes()[1];
    s.together({other, s.nodes()[2]});
    step(s, ahead, 24h);
    REQUIRE(s.put(ahead, "k", "wrong", {.w = 1}));
    step(s, ahead, -24h);
    s.heal();
    s.pass(until_steady);
    REQUIRE(s.put(ahead, "k", "right", {.w = 3}));
    s.together({other, s.nodes()[2]});
    REQUIRE(s.put(ahead, "k", "first", {.w = 1}));
    s.pass(1s);
    REQUIRE(s.put(other, "k", "last"));
    s.heal();
    CHECK(s.agreed("k") == Values{"last"});
  });
}

}  // namespace
}  // namespace ouro::node::clocks_test
