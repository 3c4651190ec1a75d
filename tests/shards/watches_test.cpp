// Watches of a strong bucket in the simulator: their cost, their order, and when they fail.
#include "sim/run.hpp"
#include "strong/service.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <functional>
#include <map>

namespace ouro::strong::watches_test {

using namespace std::chrono_literals;

struct Watcher {
  std::string prefix;
  std::string cursor;  // where it begins, and then where it is
  /// Not zero: it opens a new feed for each wait of this length, as a long poll does.
  Duration poll{};
  bool stalled = false;
  bool stopped = false;
  bool open = false;
  std::vector<Change> changes{};
  std::optional<Failure> failure{};
  Duration timeout = 5s;  ///< For opening it.
  bool marks = false;
  Duration pause{};  ///< After each batch.
  unsigned listed = 0;
  bool values = false;
  bool recent_only = false;

  std::string state() const { return failure ? std::string(name(failure->code)) : "ok"; }
};
using Watchers = std::vector<std::shared_ptr<Watcher>>;

Task<void> follow(Service& service, Clock& clock, std::shared_ptr<Watcher> watcher) {
  const bool polls = watcher->poll != Duration::zero();
  std::unique_ptr<Feed> feed;
  while (!watcher->stopped) {
    if (!feed) {
      Target target{"s", clock.now() + watcher->timeout};
      Watch watch{.prefix = watcher->prefix, .since = watcher->cursor, .marks = watcher->marks};
      watch.values = watcher->values;
      watch.recent_only = watcher->recent_only;
      auto opened = co_await service.watch(std::move(target), std::move(watch));
      if (!opened) watcher->failure = opened.error();
      if (!opened) co_return;
      feed = std::move(*opened);
      watcher->cursor = feed->cursor();
      watcher->open = true;
    }
    while (watcher->stalled) co_await sleep_until(clock, clock.now() + 100ms);
    const Duration wait = polls ? watcher->poll : 15s;
    const auto changes = co_await feed->next(clock.now() + wait);
    if (watcher->stopped) break;
    watcher->cursor = feed->cursor();
    if (!changes) watcher->failure = changes.error();
    if (!changes) co_return;
    watcher->changes.insert(watcher->changes.end(), changes->begin(), changes->end());
    if (feed->take_marks().listed) ++watcher->listed;
    if (polls) feed.reset();
    if (watcher->pause > 0s) co_await sleep_until(clock, clock.now() + watcher->pause);
  }
}

struct Stage : ShardCluster {
  explicit Stage(unsigned shards, std::uint64_t seed = 1) : ShardCluster(seed) {
    watched = true;
    REQUIRE(create(shards).has_value());
    pass(12s);  // the preferred leaders take over
  }

  void pass(Duration time) { sim.scheduler().run_for(time); }
  std::shared_ptr<Watcher> start(NodeId at, Watcher watcher) {
    auto shared = std::make_shared<Watcher>(std::move(watcher));
    sim::SimWorld& world = sim.machine(at).world();
    sim::spawn(sim.scheduler(), world.life(),
               follow(sim.node(at).strong(0), world.loop(0).clock(), shared));
    return shared;
  }
  void await_open(const Watchers& watchers) {
    const auto is_decided = [](const auto& each) { return each->open || each->failure; };
    REQUIRE(sim.wait(2 * watchers.front()->timeout,
                     [&] { return std::ranges::all_of(watchers, is_decided); }));
    REQUIRE(std::ranges::all_of(watchers, [](const auto& each) { return each->open; }));
  }
  std::shared_ptr<Watcher> watch(NodeId at, Watcher watcher) {
    auto started = start(at, std::move(watcher));
    await_open({started});
    return started;
  }
  /// A cursor for the present, from a watch that ends.
  std::string cursor(NodeId at, const std::string& prefix) {
    const auto watcher = watch(at, {prefix, "now"});
    watcher->stopped = true;
    return watcher->cursor;
  }
  /// Requests that all leaders have served.
  std::uint64_t requests() {
    pass(300ms);  // reports lag
    std::uint64_t all = 0;
    for (const NodeId node : sim.serving()) all += sim.node(node).shard_report().counters.requests;
    return all;
  }
};

std::vector<std::string> keys_of(const Watcher& watcher) {
  std::vector<std::string> keys;
  keys.reserve(watcher.changes.size());
  for (const Change& change : watcher.changes) keys.push_back(change.key);
  return keys;
}

constexpr NodeId n1{1}, n2{2};

TEST_CASE("ten thousand watches open at once and cost the leaders as much as one") {
  Stage stage(16);
  const std::uint64_t terms = stage.counters().terms, before = stage.requests();
  Watchers watchers;
  for (int i = 0; i < 10'000; ++i)
    watchers.push_back(stage.start(n1, {"quiet/" + std::to_string(i % 10) + "/", "now"}));
  stage.await_open(watchers);
  stage.pass(3s);
  stage.put("quiet/3/key", "value");
  CHECK(stage.requests() - before < 16 * 8);
  const auto heard = [](const auto& each) { return each->changes.size() == 1; };
  CHECK(std::ranges::count_if(watchers, heard) == 1000);
  stage.work(5s);
  stage.check_counters();
  CHECK(stage.acknowledged() == stage.attempts());
  CHECK(stage.counters().terms == terms);
}

TEST_CASE("writes that nobody watches are fetched in batches") {
  Stage stage(16);
  stage.watch(n1, {"quiet/", "now"});
  const std::uint64_t before = stage.requests();
  const Instant began = stage.sim.scheduler().now();
  for (int i = 0; i < 300; ++i)
    REQUIRE(stage.execute(n1, {Operation::Kind::put, "key"}).has_value());
  const auto seconds = static_cast<std::uint64_t>((stage.sim.scheduler().now() - began) / 1s);
  const std::uint64_t idle_polls = 16 * (seconds + 2);
  CHECK(stage.requests() - before < 300 + idle_polls + 150);
}

TEST_CASE("ten thousand watches resume at once and share what they fetch") {
  Stage stage(16);
  const std::string cursor = stage.cursor(n2, "a/");
  for (int i = 0; i < 100; ++i) stage.put((i % 25 == 0 ? "a/" : "b/") + std::to_string(i), "v");
  const std::uint64_t before = stage.requests();
  Watchers watchers;
  for (int i = 0; i < 10'000; ++i) watchers.push_back(stage.start(n1, {"a/", cursor}));
  stage.await_open(watchers);
  CHECK(stage.requests() - before < 16 * 20);
  CHECK(std::ranges::all_of(watchers, [](const auto& each) { return each->changes.size() == 4; }));
}

TEST_CASE("more watches than a leader has pins begin with the existing keys") {
  Stage stage(2);
  stage.put("a/old", "v");
  Watchers watchers;
  Watcher watcher{"a/", "0"};
  watcher.timeout = 15s;  // their cuts take three to six seconds in all, depending on the schedule
  for (int i = 0; i < 1500; ++i) watchers.push_back(stage.start(n1, watcher));
  stage.await_open(watchers);
  stage.put("a/new", "v");
  stage.pass(1s);
  const std::vector<std::string> expected{"a/old", "a/new"};
  CHECK(
      std::ranges::all_of(watchers, [&](const auto& each) { return keys_of(*each) == expected; }));
}

TEST_CASE("a stalled watch catches up beyond the buffer, and then follows again") {
  Stage stage(64);
  const auto stalled = stage.watch(n1, {"", "now", {}, true}),
             prompt = stage.watch(n1, {"", "now"});
  const std::string key(4000, 'k');  // a shard buffers 16 of its events
  for (int i = 0; i < 60; ++i) {
    stage.put(key, "v");
    stage.pass(200ms);  // for the flushes of the simulator's small memtables
  }
  stalled->stalled = false;
  stage.pass(1s);
  stage.put(key, "v");
  stage.pass(1s);
  for (const auto& watcher : {stalled, prompt}) {
    REQUIRE(watcher->changes.size() == 61);
    CHECK(std::ranges::adjacent_find(watcher->changes, std::greater_equal(), &Change::etag) ==
          watcher->changes.end());
  }
}

TEST_CASE("a watch from now sees no earlier write and every later one") {
  Stage stage(4);
  Watchers watchers;
  for (int i = 0; i < 30; ++i) {
    stage.put("key", "v");
    watchers.push_back(stage.watch(n1, {"key", "now"}));
  }
  stage.pass(1s);
  for (std::size_t i = 0; i < watchers.size(); ++i) CHECK(watchers[i]->changes.size() == 29 - i);
}

TEST_CASE("the shortest long poll sees the write before it") {
  Stage stage(64);
  std::string cursor = stage.cursor(n1, "a");
  for (int i = 0; i < 10; ++i) {
    stage.put("a", "v");  // each time that nobody waits, the subscription pauses
    stage.put("a", "v");
    stage.pass(10ms);
    std::size_t seen = 0;
    for (bool more = true; more;) {
      sim::SimWorld& world = stage.sim.machine(n1).world();
      const auto now = [&world] { return world.loop(0).clock().now(); };
      const auto feed =
          sim::start(stage.sim.scheduler(), world.life(),
                     stage.sim.node(n1).strong(0).watch({"s", now() + 5s}, {"a", cursor}));
      REQUIRE(stage.sim.scheduler().run_until([&feed] { return feed->has_value(); }, 10s));
      REQUIRE(feed->value().has_value());
      Feed& opened = **feed->value();
      const auto changes = sim::run(stage.sim.scheduler(), world.life(), opened.next(now()), 10s);
      REQUIRE(changes.value().has_value());
      seen += changes.value()->size();
      more = !changes.value()->empty();
      cursor = opened.cursor();
    }
    CHECK(seen == 2);
  }
}

TEST_CASE("the cursor of an idle watch outlives the events of other keys") {
  Stage stage(1);
  const auto idle = stage.watch(n1, {"quiet/", "now"});
  const std::string first = idle->cursor;
  stage.put("other", "v");
  stage.pass(11min);
  const auto fresh = stage.start(n2, {"quiet/", idle->cursor});
  stage.pass(1s);
  const auto stale = stage.start(n2, {"quiet/", first});
  stage.pass(1s);
  CHECK(fresh->state() == "ok");
  CHECK(stale->state() == "cursor_too_old");
  CHECK(!stale->open);
}

TEST_CASE("watches on a cut-off node fail within ten seconds, and resume elsewhere") {
  for (const bool leads : {true, false}) {
    CAPTURE(leads);
    Stage stage(1);
    const NodeId cut_off = leads ? stage.leader() : stage.any(stage.leader());
    const Watchers watchers{stage.watch(cut_off, {"", "now"}),
                            stage.watch(cut_off, {"", "now", 100ms}),
                            stage.watch(cut_off, {"", "now", 3s})};
    stage.sim.network().isolate(cut_off);
    stage.pass(5s);
    REQUIRE(stage.execute(stage.any(cut_off), {Operation::Kind::put, "key"}).has_value());
    CHECK(watchers[0]->state() == "ok");
    stage.pass(5s);
    for (const auto& watcher : watchers) {
      CHECK(watcher->state() == "quorum_not_met");
      const auto resumed = stage.watch(stage.any(cut_off), {"", watcher->cursor});
      stage.pass(100ms);
      CHECK(resumed->changes.size() == 1);
    }
    stage.pass(1min);  // the subscription has ended
    const auto late = stage.start(cut_off, {"", watchers[0]->cursor, 100ms});
    const auto fresh = stage.start(cut_off, {"", "now"});
    stage.pass(6s);
    CHECK(late->state() == "quorum_not_met");
    CHECK(fresh->state() == "no_leader");

    stage.sim.network().heal();
    stage.pass(3s);
    const auto healed = stage.watch(cut_off, {"", watchers[0]->cursor});
    stage.pass(100ms);
    CHECK(healed->changes.size() == 1);
  }
}

TEST_CASE("watches survive elections, also on slow links") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Stage stage(1, seed);
    const NodeId leader = stage.leader(), at = stage.any(leader);
    // A round trip takes 300 ms in half of the runs.
    if (seed % 2 == 0) stage.sim.network().set_quality({.least = 150ms, .most = 152ms});
    const Watchers watchers{stage.watch(at, {"", "now"}), stage.watch(at, {"", "now", 100ms})};
    stage.pass(5s + seed * 170ms);
    if (seed % 4 < 2)
      stage.sim.kill(leader);
    else
      stage.sim.network().isolate(leader);
    stage.pass(20s);
    REQUIRE(stage.execute(at, {Operation::Kind::put, "key"}).has_value());
    stage.pass(3s);
    for (const auto& watcher : watchers) {
      CHECK(watcher->state() == "ok");
      CHECK(watcher->changes.size() == 1);
    }
  }
}

TEST_CASE("links that take 300 ms each way raise no alarm") {
  Stage stage(4);
  stage.sim.network().set_quality({.least = 300ms, .most = 302ms});
  const Watchers watchers{stage.watch(n1, {"", "now"}), stage.watch(n2, {"", "now", 100ms})};
  stage.work(30s);
  stage.pass(30s);
  for (const auto& watcher : watchers) {
    CHECK(watcher->state() == "ok");
    CHECK(watcher->changes.size() >= stage.acknowledged());
  }
}

/// Requires that no key goes back to an earlier version, or repeats one.
std::map<std::string, Revision> mirror_of(const Watcher& watcher) {
  std::map<std::string, Revision> mirror;
  for (const Change& change : watcher.changes) {
    if (change.exists)
      REQUIRE(std::exchange(mirror[change.key], change.etag) < change.etag);
    else
      mirror.erase(change.key);
  }
  return mirror;
}

TEST_CASE("a slow first copy survives writes and elections, with and without marks") {
  constexpr std::uint64_t keys = 3500;
  Stage stage(4);
  std::map<std::string, Revision> stored;
  for (std::uint64_t first = 0; first < keys; first += 50) {
    Txn txn;
    for (std::uint64_t i = first; i < first + 50; ++i)
      txn.then.push_back({Operation::Kind::put, std::to_string(i)});
    const Outcome<TxnResult> result = stage.execute_txn(n1, txn);
    REQUIRE(result.has_value());
    for (std::size_t i = 0; i < txn.then.size(); ++i)
      stored[txn.then[i].key] = result->results.at(i).value.etag;
  }
  const NodeId leader = stage.leader(), at = stage.any(leader);
  Watchers watchers;
  for (const bool marks : {false, true})
    watchers.push_back(
        stage.watch(at, {.prefix = "", .cursor = "0", .poll = 1ms, .marks = marks, .pause = 20s}));
  stage.sim.kill(leader);
  stage.pass(10s);
  SeededRandom random(1);
  for (int round = 0; round < 600; ++round) {
    const std::string key = std::to_string(random.below(keys + 500));
    if (random.one_in(3) && stored.erase(key) > 0)
      REQUIRE(stage.execute(at, {Operation::Kind::remove, key}).has_value());
    else
      stored[key] = stage.put(key, "v");
    stage.pass(100ms);
  }
  for (const auto& watcher : watchers) watcher->pause = 1s;
  stage.pass(30s);
  for (const auto& watcher : watchers) {
    CHECK(watcher->state() == "ok");
    CHECK((mirror_of(*watcher) == stored));
    CHECK(watcher->listed == (watcher->marks ? 1U : 0U));
  }
}

TEST_CASE("a cursor reaches the values of the history only with the permission") {
  Stage stage(1);
  cluster::SetBucket set{"s", {}};
  set.properties.conflicts = cluster::Conflicts::strong;
  set.properties.shards = 1;
  set.properties.watch = true;
  set.properties.history_seconds = 3600;
  REQUIRE(stage.sim.carry_out(n1, set, 20s).has_value());
  stage.pass(2s);
  const auto live = stage.watch(n1, {.prefix = "", .cursor = "now", .values = true});
  const std::string early = live->cursor;
  stage.put("k", "past");
  stage.pass(11min);
  const std::string late = live->cursor;
  stage.put("k", "recent");
  for (const NodeId at : {n1, n2}) {
    const auto resume = [&](const std::string& cursor, bool values, bool recent_only) {
      auto watcher = stage.start(
          at, {.prefix = "", .cursor = cursor, .values = values, .recent_only = recent_only});
      stage.pass(2s);
      return watcher;
    };
    const auto denied = resume(early, true, true);
    CHECK(denied->state() == "cursor_too_old");
    CHECK(denied->changes.empty());
    CHECK(resume(late, true, true)->changes.size() == 1);
    CHECK(resume(early, false, true)->changes.size() == 2);
    CHECK(resume(early, true, false)->changes.size() == 2);
  }
}

TEST_CASE("a drop ends the watches of a bucket") {
  Stage stage(4);
  const auto watcher = stage.watch(n1, {"", "now"});
  REQUIRE(stage.drop().has_value());
  stage.pass(2s);
  CHECK(watcher->state() == "not_strong");
}

}  // namespace ouro::strong::watches_test
