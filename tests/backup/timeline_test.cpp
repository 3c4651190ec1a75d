// The source of a restore after truncates and rebuilds, partial bases, and the window of a prune.
#include "tests/backup/timeline_world.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::timeline_test {
namespace {

using namespace std::chrono_literals;

using World = TimelineWorld;

TEST_CASE("the latest state is a backup if the log ends before it, also after a prune") {
  for (const bool prunes : {false, true}) {
    World world;
    world.settle();
    world.follower.reset();
    world.live.fill("orders", 30, "later");
    world.nightly();
    if (prunes) world.prune_all(1);
    world.rebuild();
    CHECK(world.run(World::recipe("", latest_time))->keys == 38);
  }
}

TEST_CASE("a follower's base after a truncate is the default only with a warning") {
  World world;
  world.settle();
  world.live.truncate("carts");
  world.live.fill("carts", 7, "later");
  world.settle();
  CHECK(world.run(World::recipe("carts"), true)->existing == 7);
  CHECK(world.said("8 keys: --backup " + world.ids().front()));
  world.nightly();
  CHECK(world.run(World::recipe("carts"))->keys == 7);
  CHECK_FALSE(world.said("warning"));
  world.live.truncate("carts");
  world.nightly();
  CHECK(world.run(World::recipe("carts"))->keys == 0);
  CHECK(world.said("warning"));
}

TEST_CASE("a restored or converted life is the default without a warning") {
  World world;
  REQUIRE(world.run(World::recipe("orders", world.settle())).has_value());
  world.live.converted.emplace("carts", ++world.live.buckets["carts"].generation);
  world.settle();
  CHECK(world.run(World::recipe(""))->keys == 24);
  CHECK_FALSE(world.said("warning"));
  world.nightly();
  world.prune_all(1);
  CHECK(world.store.names("lineage/").empty());
}

TEST_CASE("a follower's base does not hide a bucket of the lost cluster") {
  for (const int written : {0, 1}) {
    World world;
    world.settle();
    world.rebuild();
    world.live.fill("photos", written, "today");
    REQUIRE(world.run(World::recipe("", latest_time)).has_value());
    world.settle();
    for (const char* const bucket : {"photos", ""}) {
      const auto refused = world.run(World::recipe(bucket));
      REQUIRE_FALSE(refused.has_value());
      CHECK(refused.error().code == ErrorCode::invalid_argument);
      CHECK(world.said("8 keys: --backup " + world.ids().front()));
    }
    CHECK(world.run(World::recipe("photos", {}, "1"))->keys == 8);
    CHECK(world.run(World::recipe("orders", latest_time))->keys == 8);
  }
}

TEST_CASE("an empty cluster is no default, even if partial bases have saved it") {
  World world;
  world.live.buckets.erase("photos");
  world.settle();
  for (const char* const name : {"carts", "orders"}) {
    world.live.truncate(name);
    world.settle();
  }
  CHECK(world.run(World::recipe("")).error().code == ErrorCode::invalid_argument);
}

TEST_CASE("a partial base saves its bucket while others are unreadable or locked") {
  for (const bool locked : {false, true}) {
    World world;
    world.settle();
    for (const char* const name : {"carts", "orders"}) world.live.truncate(name);
    world.live.fill("orders", 5, "later");
    if (locked) world.live.locks = {{"carts", 1}, {"photos", 1}};
    world.environment.fault = [locked](const std::string& step) {
      const bool fails = step == "names" || step == "scan" || step == "read carts";
      return fails && !locked ? Status(Error{ErrorCode::io, "no quorum"}) : Status();
    };
    world.settle();
    world.heal();
    CHECK(world.follower->buckets_without_base() == std::vector<std::string>{"carts"});
    CHECK(world.restore(World::recipe("", latest_time))->keys == 13);
    CHECK(world.said("carts was emptied or replaced after the chosen state"));
  }
}

TEST_CASE("a partial base does not count as a backup, and expires with the one before it") {
  World world;
  world.settle();
  world.live.truncate("carts");
  world.settle();
  const std::string partial = world.store.objects[manifest_name(world.ids().back())].bytes;
  CHECK(check_object(partial, ObjectKind::manifest)->version == 8);
  CHECK(world.prune_all(1).deleted.empty());
  CHECK(world.create_of(world.live)->bytes_written == 0);
  world.live.truncate("carts");
  world.settle();
  CHECK(world.prune_all(2).deleted.empty());
  CHECK(world.prune_all(1).deleted.size() == 2);
  world.store.objects.erase(manifest_name(world.ids().front()));
  CHECK(world.run(World::recipe("")).error().code == ErrorCode::not_found);
}

TEST_CASE("prune keeps the base of each moment in its window, and no more, also without the key") {
  for (const bool encrypted : {false, true}) {
    World world(encrypted);
    world.live.buckets.erase("carts");  // so that no interval begins within the window
    std::vector<WallTime> hours;
    for (int hour = 0; hour <= 12; ++hour) {
      world.live.fill("orders", 8 + hour, "value");
      hours.push_back(world.settle());
      if (hour > 0 && hour % 4 == 0) world.nightly();
      world.environment.wait(1h);
    }
    CHECK(world.prune_all(0, 20'000).deleted.size() == 1);
    CHECK(world.run(World::recipe("orders", hours[7]))->keys == 15);
  }
}

TEST_CASE("a follower records where its log is broken, beyond what a listing reads") {
  World world;
  world.settle();
  const WallTime intact = world.settle();
  const std::string name = world.store.names("log/").back();
  world.settle();
  std::string& bytes = world.store.objects[name].bytes;
  LogObject other = *open_log_object(*check_object(bytes, ObjectKind::log), nullptr);
  ++other.buckets["carts"].since;
  bytes = seal_log_object(other, nullptr, world.environment);
  CHECK(world.ranges().front().range.to == intact);
  for (int i = 0; i < 50; ++i) world.settle();
  CHECK(world.ranges().front().range.to == intact);
  for (const RestorableRange& each : world.ranges())
    CHECK(world.restore(World::recipe(each.bucket, each.range.to)).has_value());
}

TEST_CASE("a backup does not silently hide a life whose keys are only in the log") {
  World world;
  world.live.truncate("carts");
  world.settle();
  world.live.fill("carts", 50, "logged");
  world.settle();
  world.live.truncate("carts");
  world.settle();
  world.nightly();
  CHECK(world.run(World::recipe("carts", latest_time))->keys == 0);
  CHECK(world.said("--backup " + world.ids().front()));
  CHECK(world.restore(World::recipe("carts", latest_time, "1"))->keys == 50);
}

TEST_CASE("the default bucket after a drop is the latest state only with a warning") {
  World world;
  world.settle();
  world.live.fill("carts", 50, "logged");
  world.settle();
  REQUIRE(world.live.drop("carts", false).has_value());
  world.live.fill("carts", 5, "later");
  world.settle();
  world.nightly();
  CHECK(world.restore(World::recipe("carts", latest_time))->keys == 5);
  CHECK(world.said("--backup " + world.ids().front()));
}

TEST_CASE("the latest state has a warning if later times have lost their base") {
  World world;
  world.settle();
  world.nightly();
  world.settle();
  world.environment.wait(1h);  // after a pause, only the newest base serves an eventual bucket
  world.live.fill("carts", 50, "later");
  world.settle();
  world.store.objects.erase(manifest_name(world.ids().back()));
  CHECK(world.restore(World::recipe("carts", latest_time))->keys == 8);
  CHECK(world.said("has later changes in the log"));
  Repository repository = world.repository();
  const std::vector<Summary> remaining{list_backups(repository)->front().summary};
  CHECK(verify_logs(repository, remaining, 1)->problems.size() == 1);
}

TEST_CASE("a corrupt base of a later life does not block the life that the user names") {
  World world;
  world.settle();
  world.live.fill("carts", 50, "logged");
  world.settle();
  world.live.truncate("carts");
  world.settle();
  world.store.objects[manifest_name(world.ids().back())].bytes.pop_back();
  CHECK_FALSE(world.restore(World::recipe("carts", latest_time)).has_value());
  const auto named = world.restore(World::recipe("carts", latest_time, "1"));
  REQUIRE(named.has_value());
  CHECK(named->keys == 50);
  CHECK(world.said("ignores a backup that you may want"));
}

TEST_CASE("a latest state that lacks a region replaces keys only if the user names it") {
  World world;
  world.settle();
  world.follower.reset();
  world.live.fill("carts", 9, "later");
  world.nightly();
  const std::string name = manifest_name(world.ids().back());
  Manifest local = *world.repository().read_manifest(name);
  local.summary.missed_regions = {"west"};
  world.store.objects[name].bytes = seal_manifest(local, nullptr, world.environment);
  CHECK(world.restore(World::recipe("carts", latest_time))->keys == 9);
  const auto refused = world.restore(World::recipe("carts", latest_time));
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().message.contains("lacks region west"));
  CHECK(world.restore(World::recipe("carts", latest_time, "1"))->keys == 8);
  CHECK(world.restore(World::recipe("carts", latest_time, "2"))->keys == 9);
}

TEST_CASE("verify and list show a partial base that has lost its whole backup") {
  World world;
  world.settle();
  world.live.truncate("carts");
  world.settle();
  CHECK(world.problems().empty());
  Repository repository = world.repository();
  CHECK(is_restorable(*list_backups(repository), 1));
  world.store.objects.erase(manifest_name(world.ids().front()));
  CHECK_FALSE(world.problems().empty());
  CHECK_FALSE(is_restorable(*list_backups(repository), 0));
}

TEST_CASE("a dropped bucket of a later partial base is left out with advice that restores it") {
  World world;
  const WallTime before = world.settle();
  world.deploy("drafts");
  world.settle();
  world.live.fill("drafts", 50, "logged");
  world.settle();
  REQUIRE(world.live.drop("drafts", false).has_value());
  const WallTime after = world.settle();
  REQUIRE(world.run(World::recipe("", before), true).has_value());
  CHECK_FALSE(world.said("drafts"));
  REQUIRE(world.run(World::recipe("", after), true).has_value());
  CHECK(world.said("out: drafts; restore them with --bucket and --at the end"));
  REQUIRE(world.run(World::recipe("", latest_time), true).has_value());
  CHECK(world.said("out: drafts; restore them with --bucket and --at latest"));
  CHECK(world.said("out: photos; restore them with --bucket and without --at"));
  CHECK(world.run(World::recipe("drafts", latest_time))->keys == 50);
}

TEST_CASE("verify fails for a log without its only base, and warns of a base without its log") {
  World world;
  world.nightly();
  world.settle();
  const auto problems = [&world](bool all) {
    Repository repository = world.repository();
    const auto catalog = list_backups(repository);
    std::vector<Summary> backups;
    for (const CatalogEntry& entry : *catalog) backups.push_back(entry.summary);
    return verify_logs(repository, backups, 1, all)->problems.size();
  };
  CHECK(problems(true) == 0);
  CHECK_FALSE(world.said("warning"));
  SECTION("no base") {
    world.store.objects.erase(manifest_name(world.ids().back()));
    CHECK(problems(true) == 1);
    CHECK(problems(false) == 0);
  }
  SECTION("no log") {
    for (const std::string& name : world.store.names("log/")) world.store.objects.erase(name);
    CHECK(problems(true) == 0);
    CHECK(world.said(world.ids().back() + " is missing"));
  }
}

TEST_CASE("a partial base does not hide what the whole one has missed") {
  World world;
  world.settle();
  const std::string name = manifest_name(world.ids().back());
  Manifest whole = *world.repository().read_manifest(name);
  whole.summary.missed = {"n3"};
  whole.summary.missed_regions = {"west"};
  world.store.objects[name].bytes = seal_manifest(whole, nullptr, world.environment);
  world.live.truncate("carts");
  world.settle();
  Repository repository = world.repository();
  for (const Summary& summary : {world.restore(World::recipe("", latest_time))->backup,
                                 with_missed_of_parts(*list_backups(repository)).back().summary}) {
    CHECK(summary.is_partial_base());
    CHECK(summary.missed == whole.summary.missed);
    CHECK(summary.missed_regions == whole.summary.missed_regions);
  }
  CHECK(world.restore(World::recipe("carts", latest_time))->backup.missed.empty());
}

TEST_CASE("the latest state has a warning if a backup shows that the log's end is lost") {
  for (const bool loses : {false, true}) {
    World world;
    world.settle();
    const std::size_t kept = world.store.names("log/").size();
    world.live.fill("orders", 20, "later");
    world.live.truncate("carts");
    world.settle();
    const std::vector<std::string> log = world.store.names("log/");
    for (std::size_t i = kept; loses && i < log.size(); ++i) world.store.objects.erase(log[i]);
    CHECK((world.restore(World::recipe("orders", latest_time))->keys == 8) == loses);
    CHECK(world.said("may lack later changes") == loses);
  }
}

TEST_CASE("a partial base does not warn of a restore that has locked other buckets") {
  World world;
  world.settle();
  world.environment.fault = [](const std::string& step) {
    return step == "write photos" ? Status(interruption()) : Status();
  };
  REQUIRE_FALSE(world.run(World::recipe("photos")).has_value());
  world.heal();
  const std::size_t backups = world.ids().size();
  world.live.truncate("carts");
  world.settle();
  CHECK(world.ids().size() == backups + 1);
  CHECK_FALSE(world.said("may lack keys"));
  world.live.locks.clear();
  world.nightly();
  CHECK(world.said("may lack keys"));
}

TEST_CASE("a failed restore of missing keys does not count as the return of a lost bucket") {
  World world;
  world.settle();
  world.rebuild();
  world.environment.fault = [](const std::string& step) {
    return step.starts_with("put restores/") || step.starts_with("get chunks/")
               ? Status(interruption())
               : Status();
  };
  REQUIRE_FALSE(world.run(World::recipe("carts"), true).has_value());
  CHECK(world.store.names("lineage/").empty());
  world.heal();
  REQUIRE(world.run(World::recipe("carts")).has_value());
  CHECK(world.store.names("lineage/").size() == 2);  // its start and its end
}

TEST_CASE("a partial base and a listing read no object once for each backup") {
  World world;
  for (int day = 0; day < 10; ++day) {
    world.settle();
    world.nightly();
  }
  world.live.truncate("carts");
  world.settle();
  const std::string intact = world.store.names("log/").back();
  world.settle();
  const std::vector<std::string> log = world.store.names("log/");
  world.store.objects.erase(*std::ranges::upper_bound(log, intact));
  std::map<std::string, int> steps;
  world.environment.fault = [&steps](const std::string& step) {
    ++steps[step];
    return Status();
  };
  Repository repository = world.repository();
  CHECK(read_all_parts(repository, world.ids().back())->buckets.size() == 3);
  CHECK(steps["get " + manifest_name(world.ids().front())] == 0);
  CHECK_FALSE(world.ranges().empty());
  CHECK(steps["get " + intact] == 2);
  world.heal();
}

}  // namespace
}  // namespace ouro::backup::timeline_test
