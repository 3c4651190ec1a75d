// Backups that are missing from a destination, and buckets that a backup leaves out.
#include "tests/backup/timeline_world.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::source_gaps_test {
namespace {

using namespace std::chrono_literals;

using Names = std::vector<std::string>;

bool mentions(const std::string& text, const std::string& part) { return text.contains(part); }

/// The follower has taken its first base.
struct World : TimelineWorld {
  World() { settle(); }

  /// These return the id of the new backup.
  std::string whole_backup() {
    nightly();
    settle();
    return ids().back();
  }
  std::string partial_base(const std::string& bucket = "carts") {
    live.truncate(bucket);
    live.fill(bucket, 8, "again");
    settle();
    return ids().back();
  }

  Result<CreateReport> create_without(Names buckets, bool resume = false) {
    environment.wait(1s);
    Repository to = repository();
    return create_backup(
        live, to,
        {.workers = 1, .resume = resume, .chunks = sizes, .excluded = std::move(buckets)});
  }
  void lose(const std::string& id) { REQUIRE(store.objects.erase(manifest_name(id)) == 1); }
  /// Whether a restore from "/mnt" warns that the cluster's last backup is missing.
  bool misses_last(RestoreOptions options = recipe("photos")) {
    options.destination = "/mnt";
    REQUIRE(run(options).has_value());
    return said("last backup, " + live.recorded.last_id + ", is missing");
  }
};

/// Reads of the bucket fail after `time`, and so do shared passes if it is an eventual one.
void make_unreadable(TimelineWorld& world, const std::string& bucket, Duration time = {}) {
  world.environment.fault = [&world, bucket, time](const std::string& step) -> Status {
    if (step != "read " + bucket && (step != "scan" || world.live.buckets[bucket].era != 0))
      return {};
    world.environment.wait(time);
    return Error{ErrorCode::busy, "no read quorum"};
  };
}

TEST_CASE("an earlier backup does not take the place of the one that a partial base builds on") {
  World world;
  const std::string monday = world.ids().back();
  world.live.fill("photos", 20, "tuesday");
  const std::string tuesday = world.whole_backup();
  world.partial_base();
  CHECK(world.problems().empty());
  world.lose(tuesday);
  CHECK(mentions(world.problems(), tuesday + ", which is missing"));
  Repository repository = world.repository();
  CHECK_FALSE(is_restorable(*list_backups(repository), 1));
  for (const char* const bucket : {"photos", ""}) {
    const auto refused = world.run(World::recipe(bucket));
    REQUIRE_FALSE(refused.has_value());
    CHECK(mentions(refused.error().message, "missing backup " + tuesday));
  }
  CHECK(world.live.buckets["photos"].records.size() == 20);
  CHECK(world.restore(World::recipe("carts"))->keys == 8);
  CHECK(world.run(World::recipe("photos", latest_time)).has_value());
  CHECK(world.said("missing backup " + tuesday));
  CHECK(world.run(World::recipe("photos", {}, monday))->keys == 8);
  CHECK_FALSE(world.said("missing"));
}

TEST_CASE("a partial base that is missing between two others is noticed") {
  World world;
  const std::string lost = world.partial_base("carts");
  const std::string last = world.partial_base("orders");
  world.lose(lost);
  CHECK(mentions(world.problems(), lost));
  Repository repository = world.repository();
  CHECK(mentions(verify_backups(repository, last, 1)->front().problems.at(0), lost));
  world.partial_base();
  CHECK(repository.read_index(manifest_name(world.ids().back()))->summary.covers_cluster());
}

TEST_CASE("a backup that was running when a partial base began replaces the one that it names") {
  World world;
  const std::string first = world.ids().back(), slow = world.whole_backup();
  auto unfinished = world.store.objects.extract(manifest_name(slow));
  world.follower.reset();
  world.environment.wait(1s);
  Repository repository = world.repository();
  const auto partial = create_backup(world.live, repository, {.workers = 1, .base_of = {"carts"}});
  REQUIRE(partial->summary.builds_on == first);
  world.store.objects.insert(std::move(unfinished));
  CHECK(world.prune_all(1).deleted == Names{first});
  CHECK(world.problems().empty());
  CHECK(world.restore(World::recipe(""))->keys == 24);
  CHECK_FALSE(world.said("builds on"));
}

TEST_CASE("no prune makes a backup count as missing, or deletes the last copy of a bucket") {
  const Names buckets{"carts", "orders", "photos"};
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    World world;
    for (int step = 0; step < 25; ++step) {
      const std::uint64_t choice = random.below(5);
      if (choice == 0) world.live.recorded = {world.whole_backup(), "/mnt"};
      if (choice == 1) world.whole_backup();
      if (choice == 2) world.partial_base(buckets[random.below(2)]);
      if (choice == 3) REQUIRE(world.create_without({buckets[random.below(3)]}).has_value());
      world.settle();
      if (choice != 4) continue;
      world.prune_all(1 + random.below(2), random.one_in(2) ? 0 : 20);
      CHECK(world.problems().empty());
      for (const std::string& bucket : buckets) {
        RestoreOptions options = World::recipe(bucket, latest_time);
        options.destination = "/mnt";
        CHECK(world.run(options, true)->existing == 8);
        CHECK_FALSE(world.said("missing"));
      }
    }
  }
}

TEST_CASE("a restore warns if the destination lacks the cluster's last backup") {
  World world;
  const std::string last = world.whole_backup();
  world.live.recorded = {last, "/mnt/"};
  CHECK_FALSE(world.misses_last());
  world.lose(last);
  CHECK(world.misses_last());
  CHECK(world.misses_last(World::recipe("photos", {}, "1")));
  CHECK(world.misses_last(World::recipe("photos", latest_time)));
  SECTION("unless that went elsewhere") {
    world.live.recorded.last_destination = "/other";
    CHECK_FALSE(world.misses_last());
  }
  SECTION("unless a later one has all buckets") {
    REQUIRE(world.create_without({"carts"}).has_value());
    CHECK(world.misses_last());
    world.whole_backup();
    CHECK_FALSE(world.misses_last());
  }
  SECTION("also if another disk has given it a lower number") {
    world.whole_backup();
    world.live.recorded.last_id = make_backup_id(1, world.environment.true_time(), 1000);
    CHECK(world.misses_last());
  }
}

TEST_CASE("a backup that cannot read a bucket fails within about a minute, and names the option") {
  for (const auto& [bucket, time] : {std::pair("orders", 30s), std::pair("photos", 0s)}) {
    World world;
    make_unreadable(world, bucket, time);
    const Duration began = world.environment.elapsed();
    const auto failed = world.create_of(world.live);
    REQUIRE_FALSE(failed.has_value());
    CHECK(world.environment.elapsed() - began < 70s);
    CHECK(mentions(failed.error().message, "--exclude-bucket"));
    world.heal();
    CHECK(world.create_without({bucket}).has_value());
  }
}

TEST_CASE("a backup outlasts one slow failure of a read") {
  World world;
  int failures = 1;
  world.environment.fault = [&](const std::string& step) -> Status {
    if (step != "read orders" || failures-- <= 0) return {};
    world.environment.wait(70s);
    return Error{ErrorCode::timeout, "the node hangs"};
  };
  Repository repository(world.store, world.environment, nullptr, 1h);  // no thread renews its lock
  CHECK(create_backup(world.live, repository, {.workers = 1}).has_value());
}

TEST_CASE("a restore leaves an excluded bucket alone, and names the newest backup that has it") {
  World world;
  const std::string complete = world.whole_backup();
  const auto report = world.create_without({"photos", "typo", "photos"});
  CHECK(report->summary.excluded_buckets == Names{"photos"});
  CHECK(world.said("there is no bucket typo"));
  REQUIRE(world.create_without({"photos"}).has_value());
  SECTION("from that backup") {}
  SECTION("from a partial base after it") { world.partial_base(); }
  world.settle();
  world.live.fill("photos", 9, "later");
  for (const std::optional<WallTime> at : {std::optional<WallTime>(), {latest_time}}) {
    for (const bool only_missing : {true, false}) {
      CHECK(world.run(World::recipe("", at), only_missing)->buckets == Names{"carts", "orders"});
      CHECK(world.said("without bucket photos"));
      CHECK(world.said("has it is " + complete));
      CHECK(world.live.buckets["photos"].records.size() == 9);
    }
  }
  CHECK(world.run(World::recipe("photos")).error().code == ErrorCode::not_found);
  CHECK(world.said("has it is " + complete));
  REQUIRE(world.run(World::recipe("orders")).has_value());
  CHECK_FALSE(world.said("photos"));
  CHECK(world.run(World::recipe("photos", {}, complete))->keys == 8);
}

TEST_CASE("a resumed backup keeps no part of a bucket that it leaves out") {
  World world;
  world.environment.fault = [](const std::string& step) {
    return step == "scan" ? Status(interruption()) : Status();
  };
  REQUIRE_FALSE(world.create_of(world.live).has_value());
  world.heal();
  const auto report = world.create_without({"orders"}, true);
  CHECK(report->resumed);
  CHECK(world.restore(World::recipe(""))->buckets == Names{"carts", "photos"});
}

TEST_CASE("prune spares the last backup of an excluded bucket, and deletes the others as usual") {
  for (const std::uint64_t within_seconds : {0U, 60U}) {
    World world;
    world.follower.reset();
    const std::string complete = world.whole_backup();
    for (int day = 0; day < 3; ++day) {
      world.environment.wait(1h);
      REQUIRE(world.create_without({"photos"}).has_value());
    }
    const std::string newest = world.ids().back();
    CHECK(world.prune_all(1, within_seconds).kept == Names{complete, newest});
    world.environment.wait(1h);
    world.whole_backup();
    CHECK(world.prune_all(1, within_seconds).kept.size() == 1);
  }
}

TEST_CASE("a follower's first base leaves out a bucket that it cannot read") {
  for (const std::string bucket : {"photos", "carts", "orders"}) {
    CAPTURE(bucket);
    TimelineWorld world;
    make_unreadable(world, bucket);
    world.settle();
    world.heal();
    const Summary base = world.repository().read_index(manifest_name(world.ids().back()))->summary;
    CHECK(base.excluded_buckets == Names{bucket});
    CHECK(base.keys == 16);
    CHECK(world.follower->buckets_without_base() == (bucket == "photos" ? Names() : Names{bucket}));
    world.settle();
    CHECK(world.restore(World::recipe(""))->keys == (bucket == "photos" ? 16 : 24));
    CHECK(world.said("no readable backup of that cluster has it") == (bucket == "photos"));
  }
}

}  // namespace
}  // namespace ouro::backup::source_gaps_test
