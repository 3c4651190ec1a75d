// A restore over a followed bucket destroys nothing that the log lacks.
#include "runtime/follower_wait.hpp"
#include "tests/backup/follow_world.hpp"

namespace ouro::backup::unsaved_changes_test {
namespace {

/// Its follower polls only when a test says so.
struct RollbackWorld : FollowWorld {
  explicit RollbackWorld(bool strong) : FollowWorld(strong) {
    live.shows_report = true;
    options = to(step());
    live.change("saved", "v");
    step();
  }

  Result<RestoreReport> roll_back() {
    Repository from = repository();
    return restore_backup(live, from, options);
  }

  RestoreOptions options;
};

/// Restores from a destination that has only a backup, after the follower has stopped.
struct NightlyWorld : RollbackWorld {
  explicit NightlyWorld(bool strong) : RollbackWorld(strong) {
    Repository to(nightly, environment, keys, std::chrono::hours(1));
    REQUIRE(create_backup(live, to, following.base).has_value());
    options.at.reset();
    live.change("later", "v");
    step();
  }

  void allow_reading_the_log() {
    options.open_followed = [this](const std::string&) {
      return std::make_unique<MemoryStore>(store);
    };
  }
  Result<RestoreReport> restore_nightly() {
    Repository from(nightly, environment, keys, std::chrono::hours(1));
    return restore_backup(live, from, options);
  }
  bool has_warned() const { return environment.notices.contains("warning"); }

  MemoryStore nightly{environment};
};

TEST_CASE("a restore from another destination goes by the follower's log") {
  NightlyWorld world(GENERATE(true, false));
  world.allow_reading_the_log();
  const bool unsaved = GENERATE(true, false);
  if (unsaved) world.live.change("unsaved", "v");
  CHECK(world.restore_nightly().has_value() == !unsaved);
  CHECK_FALSE(world.has_warned());
}

TEST_CASE("without the log, a strong bucket goes by the report of the follower's end") {
  NightlyWorld world(true);
  REQUIRE(world.follower->close().has_value());
  const bool unsaved = GENERATE(true, false);
  if (unsaved) world.live.change("unsaved", "v");
  CHECK(world.restore_nightly().has_value() == !unsaved);
  CHECK_FALSE(world.has_warned());
}

TEST_CASE("without the log, an eventual bucket is rejected only if its follower is seen to lag") {
  NightlyWorld world(false);
  const bool lags = GENERATE(true, false);
  world.environment.on_wait = [&] {
    if (lags) ++world.live.followed.at(0).latest;
  };
  CHECK(world.restore_nightly().has_value() == !lags);
  CHECK(world.has_warned() == !lags);
}

TEST_CASE("a rollback needs no running follower if the log has every change") {
  RollbackWorld world(GENERATE(true, false));
  SECTION("of the bucket") {}
  SECTION("of the prefix") {
    world.options.prefix = "key";
    world.live.change("other", "v");
  }
  CHECK(world.roll_back().has_value());
}

TEST_CASE("a rollback that could not be undone unlocks the bucket and names an option") {
  RollbackWorld world(GENERATE(true, false));
  SECTION("a change is not logged") { world.live.change("unsaved", "v"); }
  SECTION("the history is trimmed") { world.live.trimmed = world.live.history.size() + 1; }
  SECTION("the generation has no base") { ++world.live.buckets["b"].generation; }
  SECTION("the follower has never reported the bucket") {
    world.live.followed.clear();
    world.live.change("unsaved", "v");
  }
  SECTION("a log object is corrupt") {
    const std::string name = world.store.names("log/").back();
    world.step();
    world.store.objects[name].bytes[20] ^= 1;
    SECTION("and the follower is down") {}
    SECTION("and the follower keeps reporting") {
      world.environment.fault = [&world](const std::string& step) {
        if (!world.live.locks.empty() && step == "info")
          world.live.followed.at(0).latest = world.environment.true_time();
        return Status();
      };
    }
  }
  const std::string before = world.live.contents();
  const Result<RestoreReport> stopped = world.roll_back();
  REQUIRE(!stopped);
  CHECK(stopped.error().message.contains("--discard-unsaved"));
  CHECK(world.live.contents() == before);
  CHECK(world.live.locks.empty());
  world.options.discard_unsaved = true;
  CHECK(world.roll_back().has_value());
}

TEST_CASE("a rollback right after a loss lets the follower take its base before it locks") {
  RollbackWorld world(GENERATE(true, false));
  world.live.change("lost", "v");
  world.live.trimmed = world.live.history.size();
  bool stepping = false;
  world.environment.on_wait = [&] {
    if (!world.live.locks.empty() || std::exchange(stepping, true)) return;
    world.step();
    stepping = false;
  };
  CHECK(world.roll_back().has_value());
}

TEST_CASE("a logged change after the last restorable time counts as unsaved") {
  RollbackWorld world(true);
  world.live.change("ahead", "v", world.environment.true_time() + 1'500'000);
  world.step();
  CHECK(world.roll_back().error().code == ErrorCode::exists);
}

TEST_CASE("an eventual bucket is saved by the second round that ends after its last write") {
  FollowerWait wait(10, false);
  for (const WallTime latest : {9U, 10U, 11U, 11U}) CHECK_FALSE(wait.is_over(latest));
  CHECK(wait.is_over(12));
}

}  // namespace
}  // namespace ouro::backup::unsaved_changes_test
