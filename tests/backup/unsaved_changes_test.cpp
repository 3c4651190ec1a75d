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
  CHECK(stopped.error().message.find("--discard-unsaved") != std::string::npos);
  CHECK(world.live.contents() == before);
  CHECK(world.live.locks.empty());
  world.options.discard_unsaved = true;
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
