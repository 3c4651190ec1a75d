// The source of a restore after a loss, a gap in the log, a rollback and an abandoned restore.
#include "tests/backup/timeline_world.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::continuity_test {
namespace {

using namespace std::chrono_literals;

/// Each followed bucket has a base with 8 keys, and 20 keys in the log.
struct World : TimelineWorld {
  World() {
    settle();
    for (const char* const name : {"carts", "orders"}) live.fill(name, 20, "logged");
    settle();
  }

  /// Whether the restore exits with code 2, and changes nothing.
  bool refuses(const RestoreOptions& options, bool only_missing = false) {
    const std::string before = live.contents();
    const Result<RestoreReport> report = run(options, only_missing);
    return !report && report.error().code == ErrorCode::invalid_argument &&
           live.contents() == before;
  }
  /// The keys of a restore into another cluster, or -1.
  int keys_of(const RestoreOptions& options) {
    environment.notices.clear();
    target.wipe();
    const Result<RestoreReport> report = restore(options);
    return report ? static_cast<int>(report->keys) : -1;
  }
  void keep_only(const std::string& name, std::size_t count) {
    Records& records = live.buckets[name].records;
    while (records.size() > count) records.erase(records.begin());
  }
};

TEST_CASE("after a recorded loss, a follower's base is no default, and both sides are shown") {
  for (const char* const name : {"carts", "orders"}) {
    World world;
    const WallTime before = world.settle();
    world.live.lose(name, 19);
    world.settle();
    CHECK(world.refuses(World::recipe(name, latest_time), true));
    CHECK(world.said("20 keys: --backup " + world.ids().front() + "\n"));
    CHECK(world.said("19 keys and logged changes: --backup " + world.ids().back() + " (chosen)"));
    CHECK(world.refuses(World::recipe(name)));
    CHECK(world.said("20 keys: --at latest --backup " + world.ids().front()));
    CHECK(world.keys_of(World::recipe(name, before)) == 20);
    CHECK(world.keys_of(World::recipe(name, latest_time, "1")) == 20);
    CHECK(world.keys_of(World::recipe(name, latest_time, "2")) == 19);
  }
}

TEST_CASE("a loss concerns only the buckets that it can have hit") {
  for (const auto& [hit, spared] : {std::pair("carts", "orders"), std::pair("orders", "carts")}) {
    World world;
    world.live.lose(hit, 19);
    world.live.break_history(spared);
    world.settle();
    CHECK(world.keys_of(World::recipe(spared, latest_time)) == 20);
    world.nightly();
    CHECK(world.keys_of(World::recipe(spared, latest_time)) == 20);
    CHECK_FALSE(world.said("warning"));
  }
}

TEST_CASE("a backup lifts the refusal after a loss, and the warning goes with the earlier life") {
  World world;
  world.live.lose("orders", 19);
  world.settle();
  for (int night = 0; night < 2; ++night) {
    world.nightly();
    world.settle();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == 19);
    CHECK(world.said("may lack keys since the cluster recorded a loss"));
  }
  world.prune_all(1);
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 19);
  CHECK_FALSE(world.said("warning"));
}

TEST_CASE(
    "a restore of the life before a loss lifts the refusal, and one of the life after it not") {
  for (const bool only_missing : {false, true}) {
    for (const char* const backup : {"1", "2"}) {
      World world;
      world.live.lose("orders", 19);
      world.settle();
      REQUIRE(world.run(World::recipe("orders", latest_time, backup), only_missing).has_value());
      world.settle();
      CHECK(world.keys_of(World::recipe("orders", latest_time)) == (*backup == '1' ? 20 : -1));
    }
  }
}

TEST_CASE("a loss ends a life without a log too, also if the whole bucket is gone") {
  for (const std::size_t kept : {0, 7}) {
    World world;
    world.follower.reset();
    for (const std::string& name : world.store.names("log/")) world.store.objects.erase(name);
    world.nightly();
    world.live.lose("photos", kept);
    world.nightly();
    CHECK(world.keys_of(World::recipe("")) == 40 + static_cast<int>(kept));
    CHECK(world.said("warning: bucket photos"));
  }
}

TEST_CASE("a loss that precedes backups without records of losses ends no life") {
  World world;
  world.live.lose("orders", 19);
  world.settle();
  world.nightly();
  for (const std::string& name : world.store.names("manifests/")) {
    Manifest manifest = *world.repository().read_manifest(name);
    manifest.losses.clear();
    world.store.objects[name].bytes = seal_manifest(manifest, nullptr, world.environment);
  }
  world.settle();
  world.nightly();
  CHECK(world.repository().read_manifest(manifest_name(world.ids().back()))->losses ==
        world.live.losses);
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 19);
  CHECK_FALSE(world.said("warning"));
}

TEST_CASE("a restore of missing keys accounts for a gap only after its base") {
  for (const bool precedes : {true, false}) {
    World world;
    const RestoreOptions earlier = World::recipe("orders", latest_time, "1");
    world.follower.reset();
    world.environment.wait(1s);
    if (precedes) REQUIRE(world.run(earlier, true).has_value());
    world.keep_only("orders", 15);
    world.live.break_history("orders");
    world.start_follower();
    world.settle();
    if (!precedes) REQUIRE(world.run(earlier, true).has_value());
    world.settle();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == (precedes ? 15 : 20));
    CHECK(world.said("since a gap in its log") == precedes);
  }
}

TEST_CASE("a gap warns, and refuses only if the base has less than half of the logged keys") {
  for (const int kept : {9, 10}) {
    World world;
    world.keep_only("orders", kept);
    world.live.break_history("orders");
    world.settle();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == (kept == 9 ? -1 : kept));
    CHECK(world.said("since a gap in its log"));
    world.nightly();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == kept);
    CHECK_FALSE(world.said("warning"));
  }
}

TEST_CASE("keys that were deleted before a gap, or have expired, are no evidence of harm") {
  for (const bool expire : {false, true}) {
    World world;
    for (int i = 0; expire && i < 20; ++i)
      world.live.put("orders", "key" + std::to_string(i), "v",
                     world.environment.true_time() + 60'000'000);
    if (!expire) world.keep_only("orders", 2);
    world.settle();
    world.environment.wait(1h);
    world.keep_only("orders", 2);
    world.live.break_history("orders");
    world.settle();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == 2);
  }
}

TEST_CASE("a second gap does not hide the harm before the first") {
  World world;
  world.keep_only("orders", 3);
  for (int gap = 0; gap < 2; ++gap) {
    world.live.break_history("orders");
    world.settle();
  }
  CHECK(world.refuses(World::recipe("orders", latest_time)));
}

TEST_CASE("a base that the log connects to the one before it continues the life") {
  World world;
  world.store.objects.erase(world.store.names("log/").back());
  world.settle();
  world.start_follower();
  world.settle();
  REQUIRE(world.ids().size() == 2);
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 20);
  CHECK_FALSE(world.said("warning"));
}

TEST_CASE("a bucket's first base begins a life if an earlier backup has the bucket") {
  for (const int kept : {3, 8}) {
    TimelineWorld world;
    world.nightly();
    Records& records = world.live.buckets["orders"].records;
    while (std::ssize(records) > kept) records.erase(records.begin());
    world.settle();
    CHECK(world.run(World::recipe("orders", latest_time)).has_value() == (kept == 8));
    CHECK(world.said("8 keys: --backup " + world.ids().front()));
  }
}

TEST_CASE("the fragment of an abandoned restore is no default") {
  for (const char* const step : {"after replace orders", "write orders"}) {
    World world;
    REQUIRE(world.abandon(World::recipe("orders", latest_time), step) == World::Attempt::abandoned);
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == 20);
    world.live.fill("orders", 15, "fragment");
    world.settle();
    CHECK(world.refuses(World::recipe("orders", latest_time)));
    CHECK(world.said("unfinished restore"));
    CHECK(world.keys_of(World::recipe("carts", latest_time)) == 20);
    world.nightly();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == 15);
    CHECK(world.said("unfinished restore"));
    REQUIRE(world.run(World::recipe("orders", latest_time, "1")).has_value());
    world.settle();
    CHECK(world.keys_of(World::recipe("orders", latest_time)) == 20);
    CHECK_FALSE(world.said("warning"));
  }
}

TEST_CASE("after a rollback that forgets a truncate, the newest state is the default") {
  World world;
  const TimelineCluster::Volumes copy = world.live.copy_volumes();
  world.live.truncate("orders");
  world.settle();
  world.live.restore_volumes(copy);
  world.live.fill("orders", 30, "later");
  SECTION("in a follower's base") { world.settle(); }
  SECTION("in a backup") { world.nightly(); }
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 30);
  CHECK(world.keys_of(World::recipe("orders")) == 30);
}

TEST_CASE("a restore that no base has saved does not excuse a rollback to it") {
  World world;
  world.follower.reset();
  REQUIRE(world.run(World::recipe("orders")).has_value());
  const TimelineCluster::Volumes copy = world.live.copy_volumes();
  world.live.truncate("orders");
  world.live.fill("orders", 12, "later");
  world.start_follower();
  world.settle();
  world.live.restore_volumes(copy);
  world.settle();
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 8);
  CHECK(world.said("since a gap in its log"));
}

TEST_CASE("a backup that is dated in the future does not keep a bucket from getting a base") {
  World world;
  world.live.clock_ahead = 86'400'000'000;
  world.settle();
  world.nightly();
  world.live.clock_ahead = 0;
  world.live.fill("orders", 30, "later");
  world.settle();
  world.settle();
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 30);
}

TEST_CASE("a life that the log continues after a rollback is newer than the forgotten one") {
  World world;
  world.follower.reset();
  const auto copy = world.live.buckets;
  world.live.truncate("orders");
  world.nightly();
  world.live.buckets = copy;
  world.live.fill("orders", 30, "later");
  world.start_follower();
  world.settle();
  CHECK(world.keys_of(World::recipe("orders", latest_time)) == 30);
}

}  // namespace
}  // namespace ouro::backup::continuity_test
