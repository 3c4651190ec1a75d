// Unfinished restores, wrong clocks, stopped nodes and typing errors lose no data quietly.
#include "kv/model/step_detector.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::mishap_test {
namespace {

using namespace std::chrono_literals;

constexpr WallTime day = 86'400'000'000;

bool mentions(const std::string& text, const std::string& part) { return text.contains(part); }

RestoreOptions by_prefix(const std::string& prefix, const std::string& backup = "") {
  RestoreOptions options = replacing();
  options.prefix = prefix;
  options.backup = backup;
  return options;
}

TEST_CASE("the backup of an unfinished restore is neither pruned nor quietly exchanged") {
  for (const char* const stop_at : {"after drop small", "after write large"}) {
    BackupWorld world;
    world.target.buckets = world.source.buckets;
    world.target.fill("zebra", 2, "z");
    const std::string complete = world.target.contents();
    const std::string id = world.create_of(world.target)->summary.id;
    world.environment.fault = [stop_at](const std::string& step) {
      return step == stop_at ? interruption() : Status();
    };
    REQUIRE(!world.restore(replacing()));
    world.heal();
    world.target.locks.clear();
    REQUIRE(world.create_of(world.target).has_value());
    CHECK(mentions(world.environment.notices, "restore of backup " + id + " is unfinished"));
    CHECK(world.prune(1)->deleted.empty());

    world.environment.wait(48h);
    RestoreOptions options = replacing();
    CHECK(mentions(world.restore(options).error().message, id));
    CHECK(mentions(world.restore(by_prefix("key")).error().message, id));
    options.backup = id;
    REQUIRE(world.restore(options).has_value());
    CHECK(world.target.contents() == complete);
    CHECK(world.prune(1)->deleted == std::vector{id});
  }
}

TEST_CASE("a step lasts until the time returns or has been steady for two minutes") {
  kv::StepDetector steps;
  const Instant start{};
  CHECK(steps.observe(5h, start) == 5h);
  CHECK(steps.observe(9h, start + 200s) == 5h);
  CHECK(steps.observe(5h + 1s, start + 206s) == 5h + 1s);
  CHECK(steps.observe(1h, start + 210s) == 5h + 1s);
  CHECK(steps.observe(1h, start + 329s) == 5h + 1s);
  CHECK(steps.observe(1h, start + 330s) == 1h);
}

TEST_CASE("a time that has jumped, or is unconfirmed and far ahead, stops create and restore") {
  for (const TimeState state : {TimeState::stepped, TimeState::unconfirmed}) {
    BackupWorld world;
    world.source.put("small", "session", "v", world.environment.wall() + 30 * day);
    REQUIRE(world.create().has_value());
    world.target.fill("small", 1, "precious");
    const std::string before = world.target.contents();
    world.source.time_state = world.target.time_state = state;
    world.source.clock_ahead = world.target.clock_ahead = 400 * day;
    CHECK(world.create().error().code == ErrorCode::busy);
    CHECK(world.restore(replacing()).error().code == ErrorCode::busy);
    CHECK(world.target.contents() == before);
    CHECK(world.store.names("manifests/").size() == 1);
  }
}

TEST_CASE("a new cluster and a wrong clock of the command cause no delay") {
  BackupWorld world;
  world.source.put("small", "session", "v", world.environment.wall() + 30 * day);
  world.source.time_state = world.target.time_state = TimeState::unconfirmed;
  world.environment.clock_behind = 400 * day;
  CHECK(world.create().has_value());
  CHECK(world.restore().has_value());
  CHECK(world.environment.now == 0s);
}

TEST_CASE("a backup that is dated in the future does not make the others expire") {
  BackupWorld world;
  for (const WallTime ahead : {WallTime{0}, WallTime{0}, 400 * day}) {
    world.source.clock_ahead = ahead;
    REQUIRE(world.create().has_value());
  }
  Repository repository = world.repository();
  CHECK(prune_backups(repository, {0, false, 1, 86'400})->deleted.empty());
}

TEST_CASE("a restore by prefix sees keys that are attached to leases") {
  BackupWorld world;
  world.add_strong_bucket();
  world.source.buckets["ledger"].properties = R"({"conflict":"strong"})";
  REQUIRE(world.create().has_value());
  world.target.buckets["ledger"] = {{}, R"({"conflict":"strong"})", 1, 1, {hash64("key1")}};
  world.target.put("ledger", "key1", "newer");
  const std::string before = world.target.contents();
  RestoreOptions options;
  options.prefix = "key1";
  CHECK(world.restore(options).error().code == ErrorCode::exists);
  CHECK(world.target.contents() == before);
}

TEST_CASE("a restore by prefix fails if another one has replaced its keys meanwhile") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  world.source.fill("large", 60, "second");
  REQUIRE(world.create().has_value());
  bool overlapped = false;
  world.environment.fault = [&](const std::string& step) {
    if (step == "after write large" && !std::exchange(overlapped, true))
      CHECK(world.restore(by_prefix("key", "2")).has_value());
    return Status();
  };
  CHECK(world.restore(by_prefix("key", "1")).error().code == ErrorCode::exists);
}

TEST_CASE("nothing is deleted for a restore that cannot succeed or has no keys") {
  BackupWorld world;
  world.add_strong_bucket();
  world.source.buckets["large"].properties = R"({"n":3,"w":3})";
  REQUIRE(world.create().has_value());
  world.target.buckets = world.source.buckets;
  world.target.put("large", "typo", "live");
  const std::string before = world.target.contents();
  CHECK(mentions(world.restore(by_prefix("key1")).error().message, "value_max=1"));
  CHECK(world.restore(by_prefix("typo")).error().code == ErrorCode::not_found);
  world.target.down = {"n3"};
  RestoreOptions options = replacing();
  options.buckets = {"large"};
  CHECK(mentions(world.restore(options).error().message, "needs w=3"));
  CHECK(world.target.contents() == before);
}

TEST_CASE(
    "a restore that fails on the way says that it is incomplete, or that the cluster is new") {
  for (const bool rebuilt : {false, true}) {
    BackupWorld world;
    REQUIRE(world.create().has_value());
    world.environment.fault = [&](const std::string& step) -> Status {
      if (step != "write small") return {};
      if (rebuilt) world.target.wipe();
      return Error{ErrorCode::busy, "quorum not met: nothing was done; try again"};
    };
    const Error error = world.restore().error();
    CHECK(!is_transient(error));
    CHECK(!mentions(error.message, "nothing was done"));
    CHECK(mentions(error.message, rebuilt ? "cluster was replaced" : "incomplete"));
  }
}

TEST_CASE("a much smaller backup of a rebuilt cluster replaces keys only if it is chosen") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  world.target.fill("small", 2, "half restored");
  REQUIRE(world.create_of(world.target).has_value());
  RestoreOptions options = replacing();
  CHECK(world.restore(options).error().code == ErrorCode::invalid_argument);
  options.backup = "2";
  CHECK(world.restore(options).has_value());
}

TEST_CASE("an unencrypted backup after an encrypted one gets a warning") {
  BackupWorld world;
  const Keyring keys = *Keyring::parse(generate_key_file(world.environment));
  world.keys = &keys;
  REQUIRE(world.create().has_value());
  world.keys = nullptr;
  REQUIRE(world.create().has_value());
  CHECK(mentions(world.environment.notices, "pass --key-file"));
}

}  // namespace
}  // namespace ouro::backup::mishap_test
