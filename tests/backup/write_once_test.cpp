// Objects that are never replaced, and destinations that are.
#include "tests/backup/follow_world.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::write_once_test {
namespace {

using namespace std::chrono_literals;

void change_and_step(FollowWorld& world, int steps) {
  for (int i = 0; i < steps; ++i) {
    world.live.change("key" + std::to_string(i), std::to_string(world.live.history.size()));
    world.step();
  }
}

void check_every_time(FollowWorld& world) {
  world.past.erase(world.past.begin());  // it precedes the first base
  for (const auto& [time, contents] : world.past) CHECK(world.restored(time) == contents);
  CHECK(world.ranges().size() == 1);
  CHECK(world.log_problems() == 0);
}

TEST_CASE(
    "an object is written once on every kind of store, with a warning if that is not atomic") {
  using enum MemoryStore::Conditions;
  for (const MemoryStore::Conditions conditions :
       {enforced, ignored, rejected, fails_if_new, fails_if_taken, always_taken}) {
    BackupWorld world;
    world.store.conditions = conditions;
    Repository repository = world.repository();
    REQUIRE(repository.lock_for_writing().has_value());
    CHECK(world.store.objects.size() == 1);
    CHECK(repository.put_once("log/1", "first").has_value());
    CHECK(repository.put_once("log/1", "first").has_value());
    CHECK(repository.put_once("log/1", "second").error().code == ErrorCode::exists);
    CHECK(world.store.objects["log/1"].bytes == "first");
    CHECK(std::ranges::count(world.environment.notices, '\n') == (conditions == enforced ? 0 : 1));
  }
}

TEST_CASE("a transient error at any step of the probe does not change its result") {
  using enum MemoryStore::Conditions;
  for (const MemoryStore::Conditions conditions : {enforced, ignored, fails_if_new, always_taken}) {
    for (int failing = 0; failing < 8; ++failing) {
      CAPTURE(conditions, failing);
      BackupWorld world;
      world.store.conditions = conditions;
      world.environment.fault = [left = failing](const std::string&) mutable {
        return left-- == 0 ? Status(Error{ErrorCode::busy, "slow down"}) : Status();
      };
      Repository repository = world.repository();
      REQUIRE(repository.lock_for_writing().has_value());
      CHECK(world.environment.notices.empty() == (conditions == enforced));
    }
  }
}

TEST_CASE("the probe passes a store that allows one write a second to a name") {
  using enum MemoryStore::Conditions;
  const MemoryStore::Conditions conditions = GENERATE(enforced, ignored);
  BackupWorld world;
  world.store.conditions = conditions;
  std::map<std::string, Duration> allowed_at;
  world.environment.fault = [&](const std::string& step) -> Status {
    if (!step.starts_with("put ")) return {};
    const Duration now = world.environment.elapsed();
    if (now < allowed_at[step]) return Error{ErrorCode::busy, "slow down"};
    allowed_at[step] = now + std::chrono::seconds(1);
    return {};
  };
  Repository repository = world.repository();
  REQUIRE(repository.lock_for_writing().has_value());
  CHECK(world.environment.notices.empty() == (conditions == enforced));
}

TEST_CASE("a store that keeps failing, or rejects all writes, causes no fallback") {
  const ErrorCode code = GENERATE(ErrorCode::busy, ErrorCode::denied);
  BackupWorld world;
  world.environment.fault = [code](const std::string& step) {
    return step.starts_with("put") ? Status(Error{code, "no"}) : Status();
  };
  CHECK(world.create().error().code == code);
  CHECK(world.environment.notices.empty());
}

TEST_CASE("a backup neither replaces nor withdraws another run's manifest") {
  BackupWorld world;
  std::string name;
  world.environment.fault = [&](const std::string& step) {
    if (!step.starts_with("put manifests/")) return Status();
    name = step.substr(4);
    world.store.objects[name].bytes = "other";
    return Status();
  };
  CHECK(world.create().error().code == ErrorCode::exists);
  CHECK(world.store.objects[name].bytes == "other");
}

TEST_CASE("a follower recognizes its encrypted object after a write that seemed to fail") {
  const Keyring keyring =
      *Keyring::parse("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  FollowWorld world(true, &keyring);
  world.environment.fault = [](const std::string& step) {
    return step.starts_with("after put log/") ? Status(interruption()) : Status();
  };
  REQUIRE_FALSE(world.follower->poll().has_value());
  world.heal();
  REQUIRE(world.follower->flush().has_value());
  change_and_step(world, 2);
  check_every_time(world);
}

TEST_CASE("a follower continues after an object that arrived once it had read the head") {
  FollowWorld world;
  change_and_step(world, 1);
  auto late = world.store.objects.extract(world.store.names("log/").back());
  world.restart();
  world.store.objects.insert(std::move(late));
  REQUIRE(world.follower->poll().error().code == ErrorCode::stale_epoch);
  world.reopen();
  change_and_step(world, 2);
  check_every_time(world);
}

TEST_CASE("a follower takes a new base if a store lets a late write replace its object") {
  FollowWorld world;
  change_and_step(world, 1);
  const auto late = world.store.objects.extract(world.store.names("log/").back());
  world.restart();
  change_and_step(world, 3);
  world.store.objects[late.key()] = late.mapped();
  change_and_step(world, 4);
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("a follower takes a new base if objects return whose numbers were used again") {
  for (const bool overwrites : {false, true}) {
    CAPTURE(overwrites);
    FollowWorld world;
    change_and_step(world, 8);
    std::map<std::string, MemoryStore::Object> hidden;
    while (hidden.size() < 7)
      hidden.insert(world.store.objects.extract(world.store.names("log/").back()));
    world.restart();
    change_and_step(world, overwrites ? 9 : 2);
    if (overwrites) world.store.objects.swap(hidden);
    world.store.objects.merge(hidden);
    world.restart();
    change_and_step(world, 8);
    CHECK(world.environment.notices.contains("different logs"));
    CHECK(world.store.names("manifests/").size() == 2);
    CHECK(world.restored(latest_time) == world.live.contents());
  }
}

TEST_CASE("a backup fails if a chunk was written while its share was unmounted, and resumes") {
  BackupWorld world;
  std::map<std::string, MemoryStore::Object> hidden;
  int swaps = 0;
  world.environment.fault = [&](const std::string& step) {
    if (step.contains("put chunks/") && ++swaps <= 2) world.store.objects.swap(hidden);
    return Status();
  };
  REQUIRE_FALSE(world.create().has_value());
  CHECK(world.store.names("manifests/").empty());
  REQUIRE(world.create(true).has_value());
  CHECK(world.problems().empty());
}

TEST_CASE("a share that was unmounted for a while has every time, without a new base") {
  FollowWorld world;
  std::map<std::string, MemoryStore::Object> hidden;
  for (int i = 0; i < 4; ++i) {
    world.store.objects.swap(hidden);
    const std::vector<std::string> names = world.store.names("");
    REQUIRE(world.follower->poll().error().code == ErrorCode::closed);
    CHECK(world.store.names("") == names);
    world.reopen();
    change_and_step(world, 4);
  }
  CHECK(world.environment.now < 60s);
  CHECK(world.store.names("manifests/").size() == 1);
  check_every_time(world);
}

TEST_CASE("a manifest or a log object that returns has cost no restorable time") {
  for (const bool strong : {true, false}) {
    for (std::size_t missing = 0; missing < 5; ++missing) {
      CAPTURE(strong, missing);
      FollowWorld world(strong);
      change_and_step(world, 2);
      std::vector<std::string> names = world.store.names("log/");
      names.push_back(world.store.names("manifests/").front());
      if (missing == 3) REQUIRE(world.create_of(world.live).has_value());  // it names the head
      auto object = world.store.objects.extract(names.at(missing));
      world.restart();
      change_and_step(world, 4);
      CHECK(world.restored(latest_time) == world.live.contents());
      world.store.objects.insert(std::move(object));
      check_every_time(world);
    }
  }
}

TEST_CASE("an interval that lacks an object does not hide a newer base after a pause") {
  FollowWorld world(false);
  change_and_step(world, 2);
  world.store.objects.erase(world.store.names("log/").at(2));
  REQUIRE(world.create_of(world.live).has_value());
  world.environment.wait(60s);
  world.restart();
  change_and_step(world, 2);
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("the log forgets the interval of a pruned base after an hour") {
  FollowWorld world;
  REQUIRE(world.create_of(world.live).has_value());
  REQUIRE(world.prune(1).has_value());
  for (const std::size_t intervals : {2U, 2U, 1U}) {
    world.step();
    const std::string& head = world.store.objects[world.store.names("log/").back()].bytes;
    CHECK(open_log_object(*check_object(head, ObjectKind::log), nullptr)
              ->buckets["b"]
              .intervals.size() == intervals);
    world.environment.wait(31min);
  }
  CHECK(!world.environment.notices.contains("warning"));
}

TEST_CASE("a destination counts as emptied until its backups return or the record is cleared") {
  const std::string plain = make_backup_id(1, 0, 0x1234'5678), marked = make_backup_id(1, 0, 0x78);
  CHECK(is_emptied("/d/", {}, {plain, "/d"}));
  CHECK(is_emptied("/d", {}, {plain, "/other", "/d"}));
  CHECK(is_emptied("/d", std::vector{marked}, {marked, "/d"}));
  CHECK(is_emptied("/d", std::vector{marked}, {plain, "/d"}));
  CHECK_FALSE(is_emptied("/d", {}, {plain, "/other"}));
  CHECK_FALSE(is_emptied("/d", std::vector{plain}, {marked, "/d"}));
  CHECK_FALSE(is_emptied("/d", std::vector{marked}, {"", "", "/d"}));
  CHECK_FALSE(has_emptied_mark("1"));
}

}  // namespace
}  // namespace ouro::backup::write_once_test
