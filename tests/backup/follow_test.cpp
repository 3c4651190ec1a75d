// A follower's log, and restores from it.
#include "backup/log/definition_replay.hpp"
#include "backup/log/follower.hpp"
#include "backup/log/log_catalog.hpp"
#include "backup/operations/restore_missing.hpp"
#include "runtime/time_text.hpp"
#include "tests/backup/follow_world.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::follow_test {
namespace {

using namespace std::chrono_literals;

constexpr WallTime second = 1'000'000;

TEST_CASE("every time is restored exactly, across restarts of the follower and later backups") {
  for (const bool strong : {true, false}) {
    FollowWorld world(strong);
    world.past.clear();
    SeededRandom random(5);
    for (int i = 0; i < 40; ++i) {
      for (int j = 0; j < 3; ++j) {
        const std::string key = "key" + std::to_string(random.below(30));
        world.live.change(key, random.one_in(3) ? "" : std::to_string(i));
        if (random.one_in(20)) REQUIRE(world.create_of(world.live).has_value());
      }
      if (random.one_in(8)) world.restart();
      world.step();
    }
    CHECK(world.ranges().size() == 1);
    CHECK(world.log_problems() == 0);
    for (const auto& [time, contents] : world.past) CHECK(world.restored(time) == contents);
    CHECK(world.restored(latest_time) == world.live.contents());
  }
}

TEST_CASE("a change counts by its stamp, also behind a later one in the log or in a newer base") {
  FollowWorld world;
  const WallTime time = world.environment.true_time();
  world.live.change("ahead", "from a fast clock", time + 3 * second);
  world.live.change("part", "of a transaction", time);
  REQUIRE(world.create_of(world.live).has_value());
  for (int i = 0; i < 4; ++i) world.step();
  const std::string contents = world.restored(time + 2 * second);
  CHECK(contents.contains("of a transaction"));
  CHECK(!contents.contains("fast clock"));
  CHECK(world.restored(time + 3 * second) == world.live.contents());
}

TEST_CASE("a time in a gap changes nothing, and the error names the nearest times") {
  FollowWorld world;
  const WallTime before = world.step();
  world.live.change("key1", "never logged");
  world.live.trimmed = 1;
  const WallTime within = world.step();
  CHECK(world.live.followed.at(0).earliest == 0);
  world.step();
  const WallTime after = world.step();
  REQUIRE(world.ranges().size() == 2);
  const Error error = world.restore(FollowWorld::to(within)).error();
  CHECK(error.code == ErrorCode::not_found);
  CHECK(error.message.ends_with(rfc3339(before) + " and " + rfc3339(world.ranges()[1].from)));
  CHECK(world.restored(after + second).ends_with("after its next write"));
  CHECK(world.target.contents().empty());
  for (const WallTime time : {before, after}) CHECK(world.restored(time) == world.past[time]);
}

TEST_CASE("a pause of the follower is a gap only in an eventual bucket, and needs no new base") {
  for (const bool strong : {true, false}) {
    FollowWorld world(strong);
    world.live.change("key1", "meanwhile");
    world.environment.wait(60s);
    const WallTime time = world.step();
    CHECK(world.restore(FollowWorld::to(time - 20 * second)).has_value() == strong);
    CHECK(world.restored(time) == world.live.contents());
    CHECK(world.store.names("manifests/").size() == 1);
  }
}

TEST_CASE("an eventual bucket is restorable again after a clock was far ahead") {
  FollowWorld world(false);
  world.live.clock_ahead = 3600 * second;
  world.step();
  world.live.clock_ahead = 0;
  world.step();
  world.step();
  world.live.change("key1", "second");
  const WallTime time = world.step();
  CHECK(world.restored(time) == world.live.contents());
}

TEST_CASE("stamps in the future leave a gap, which ends without a new base") {
  FollowWorld world;
  const WallTime before = world.step();
  SECTION("in all shards") {
    world.live.clock_floor = before + 20 * second;
    world.live.change("key1", "misdated");
  }
  SECTION("in one shard") { world.live.change("key1", "misdated", before + 20 * second); }
  const WallTime within = world.step();
  CHECK(world.environment.notices.contains("in the future"));
  CHECK(world.ranges().back().to == before);
  CHECK(world.live.followed.at(0).earliest == 0);
  CHECK(world.restored(latest_time) == world.past[before]);
  CHECK(world.environment.notices.contains("are left out"));
  for (int i = 0; i < 10; ++i) world.step();
  world.environment.notices.clear();
  CHECK(world.restore(FollowWorld::to(within)).error().code == ErrorCode::not_found);
  CHECK(world.restored(latest_time) == world.live.contents());
  CHECK(!world.environment.notices.contains("are left out"));
  CHECK(world.store.names("manifests/").size() == 1);
}

TEST_CASE("stamps that lead by no more than clocks differ leave no gap") {
  FollowWorld world;
  world.live.clock_floor = world.environment.true_time() + second + stamp_lead_max;
  for (int i = 0; i < 3; ++i) world.step();
  CHECK(world.ranges().size() == 1);
  CHECK(!world.environment.notices.contains("warning"));
}

TEST_CASE("the times that a log got from a wrong clock are retracted once the time is steady") {
  FollowWorld world(GENERATE(true, false));
  for (int i = 0; i < 5; ++i) world.step();
  const WallTime before = world.step();
  world.live.time_state = TimeState::unconfirmed;  // the nodes have restarted
  world.live.clock_ahead = 7200 * second;
  for (int i = 0; i < 4; ++i) world.step();
  world.live.clock_ahead = 0;
  world.live.change("key1", "after the error");
  const WallTime within = world.environment.true_time();
  world.live.trimmed = 1;  // a shard resets its clock
  world.live.time_state = TimeState::steady;
  if (GENERATE(true, false)) world.restart();
  for (int i = 0; i < 4; ++i) world.step();
  REQUIRE(world.ranges().size() == 2);
  CHECK(world.ranges().front().to == before);
  CHECK(world.ranges().back().to <= world.environment.true_time());
  CHECK(world.restore(FollowWorld::to(within)).error().code == ErrorCode::not_found);
  CHECK(world.restored(before) == world.past[before]);
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("clocks that are behind cost no earlier restorable time") {
  FollowWorld world(GENERATE(true, false));
  for (int i = 0; i < 100; ++i) world.step();
  const WallTime last = world.step();
  world.live.clock_floor = last;
  world.live.clock_ahead -= 100 * second;
  SECTION("on the nodes") {}
  SECTION("everywhere, for a short time") {
    world.environment.clock_behind = 100 * second;
    world.live.time_state = TimeState::unconfirmed;
  }
  for (int i = 0; i < 2; ++i) REQUIRE(world.follower->poll().has_value());
  REQUIRE(world.follower->flush().has_value());
  CHECK(world.ranges().back().to == last);
}

TEST_CASE("a missing, damaged or exchanged log object fails verification and later restores") {
  for (int fault = 0; fault < 3; ++fault) {
    FollowWorld world;
    const WallTime before = world.step();
    world.live.change("key1", "second");
    world.step();
    const std::string name = world.store.names("log/").back();
    const WallTime after = world.step();
    std::string& bytes = world.store.objects[name].bytes;
    LogObject other = *open_log_object(*check_object(bytes, ObjectKind::log), nullptr);
    other.buckets["b"].changes.clear();
    bytes = fault == 1 ? "garbage" : seal_log_object(other, nullptr, world.environment);
    if (fault == 0) world.store.objects.erase(name);
    CHECK(world.ranges().at(0).to == (fault == 2 ? after - 2 * second : before));
    CHECK(world.log_problems() == 1);
    CHECK(world.restore(FollowWorld::to(after)).error().code == ErrorCode::corruption);
    if (fault < 2) CHECK(world.restored(after).contains("intact up to " + rfc3339(before)));
    CHECK(world.target.contents().empty());
    CHECK(world.restored(before) == world.past[before]);
  }
}

TEST_CASE("a follower whose log was deleted does not build on the backups of that log") {
  FollowWorld world;
  for (const std::string& name : world.store.names("log/")) world.store.objects.erase(name);
  world.live.change("key1", "never logged");
  world.restart();
  world.step();
  world.step();
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("a follower notices a missing object at its start or later, and takes a new base") {
  for (const bool restarts : {true, false}) {
    FollowWorld world;
    world.live.change("key1", "second");
    world.step();
    world.store.objects.erase(world.store.names("log/").back());
    world.step();
    if (restarts) world.restart();
    for (int i = 0; i < (restarts ? 2 : 360); ++i) world.step();
    CHECK(world.restored(latest_time) == world.live.contents());
    CHECK(world.store.names("manifests/").size() == 2);
  }
}

TEST_CASE("a follower takes one new base after a corrupt object, whose repair restores its times") {
  FollowWorld world(GENERATE(true, false));
  world.live.change("key1", "second");
  world.step();
  const std::string name = world.store.names("log/").back();
  const WallTime time = world.step();
  world.store.objects[name].bytes[20] ^= 1;
  for (int run = 0; run < 2; ++run) {
    world.restart();
    for (int i = 0; i < 3; ++i) world.step();
    CHECK(world.store.names("manifests/").size() == 2);
  }
  for (const std::string& text : {name, "restorable from " + rfc3339(world.ranges().back().from)})
    CHECK(world.environment.notices.contains(text));
  CHECK(world.restored(latest_time) == world.live.contents());
  world.store.objects[name].bytes[20] ^= 1;
  CHECK(world.restored(time) == world.past[time]);
}

TEST_CASE("a follower that writes many objects does not list its log more often") {
  int listings = 0;
  FollowWorld world;
  world.following.interval = 10s;
  world.following.object_bytes = 1;
  world.environment.fault = [&listings](const std::string& what) {
    if (what == "list log/") ++listings;
    return Status();
  };
  for (int i = 0; i < 400; ++i) {
    world.live.change("key1", std::to_string(i));
    world.step();
  }
  CHECK(world.store.names("log/").size() >= 400);
  CHECK(listings == 0);
}

TEST_CASE("a follower recovers at once when its destination is emptied") {
  FollowWorld world;
  world.following.interval = 100s;
  world.step();
  world.live.change("key1", "second");
  world.step();
  world.environment.wait(100s);
  REQUIRE(world.follower->flush().has_value());
  world.store.objects.clear();
  REQUIRE(world.follower->poll().error().code == ErrorCode::closed);
  world.reopen();
  world.step();
  world.step();
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("restarts and lost cursors do not reset the lag of a bucket that waits for a base") {
  FollowWorld world;
  const WallTime last = world.step();
  for (int i = 0; i < 4; ++i) {
    world.live.change("key1", "never logged");
    world.live.trimmed = world.live.history.size();
    world.environment.wait(100s);
    world.restart();
    REQUIRE(world.follower->poll().has_value());
    CHECK(world.live.followed.at(0).latest == last);
  }
}

TEST_CASE("prune deletes the partial files of a killed follower, but not that of a running one") {
  FollowWorld world;
  const std::string left = world.store.names("log/").front() + ".partial-1";
  const std::string current = log_object_name(world.live.info()->founding, 3) + ".partial-2";
  for (const std::string& name : {left, current}) world.store.objects[name].bytes = "half";
  REQUIRE(world.prune(1).has_value());
  CHECK_FALSE(world.store.objects.contains(left));
  CHECK(world.store.objects.contains(current));
}

TEST_CASE("prune runs beside the follower, and deletes the log before the oldest kept backup") {
  FollowWorld world;
  const WallTime early = world.step();
  world.live.change("key1", "second");
  const std::string name = manifest_name(world.create_of(world.live)->summary.id);
  CHECK(check_object(world.store.objects[name].bytes, ObjectKind::manifest)->version == 7);
  world.step();
  CHECK(world.prune(2)->log_objects_deleted == 0);
  CHECK(world.prune(1)->log_objects_deleted == 2);
  CHECK(world.restore(FollowWorld::to(early)).error().code == ErrorCode::not_found);
  CHECK(world.restored(latest_time) == world.live.contents());
  CHECK(world.log_problems() == 0);
}

TEST_CASE("a follower excludes only another follower of the same cluster") {
  const StoredObject own{"locks/follower000000000000000a-60-0000000000000001", 1};
  const std::vector<StoredObject> locks{{"locks/follower000000000000000a-60-0000000000000002", 1},
                                        {"locks/follower000000000000000b-60-0000000000000003", 1},
                                        {"locks/exclusive-60-0000000000000004", 1}};
  CHECK(find_rivals(locks, own).live.size() == 1);
  CHECK(find_rivals(locks, locks.back()).live.empty());
}

TEST_CASE("a follower writes what it has read as soon as the cluster is lost") {
  FollowWorld world;
  world.following.interval = 100s;
  world.step();
  world.live.change("key1", "last");
  world.step();
  CHECK(world.restored(latest_time) != world.live.contents());
  world.environment.fault = [](const std::string& step) {
    return step == "info" ? Status(Error{ErrorCode::unreachable, "down"}) : Status();
  };
  world.step();
  world.heal();
  CHECK(world.restored(latest_time) == world.live.contents());
}

TEST_CASE("an interrupted restore to the latest time resumes with the same time") {
  FollowWorld world;
  world.live.change("key1", "second");
  const WallTime time = world.step();
  world.environment.fault = [&](const std::string& step) {
    const bool fails = step == "write b" && world.target.keys_written > 5;
    return fails ? Status(Error{ErrorCode::io, "broken"}) : Status();
  };
  REQUIRE_FALSE(world.restore(FollowWorld::to(latest_time)).has_value());
  world.heal();
  world.live.change("key2", "later");
  world.step();
  CHECK(world.restore(FollowWorld::to(latest_time))->resumed);
  CHECK(world.target.contents() == world.past[time]);
}

TEST_CASE("an encrypted log is restored only with its key") {
  const Keyring keyring =
      *Keyring::parse("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
  FollowWorld world(true, &keyring);
  world.live.change("key1", "secret");
  world.step();
  for (const auto& [name, object] : world.store.objects) CHECK(!object.bytes.contains("secret"));
  CHECK(world.restored(latest_time) == world.live.contents());
  world.keys = nullptr;
  CHECK(world.restored(latest_time).ends_with("pass --key-file"));
}

TEST_CASE("a restore of missing keys keeps later writes, and recreates a dropped bucket") {
  FollowWorld world;
  world.live.change("key1", "second");
  const WallTime time = world.step();
  world.live.change("key2", "later");
  const std::string expected = world.live.contents();
  world.live.change("key1", "");
  Repository from = world.repository();
  const auto report = restore_missing(world.live, from, FollowWorld::to(time));
  CHECK(report->keys == 1);
  CHECK(report->existing == 19);
  CHECK(world.live.contents() == expected);
  CHECK(restore_missing(world.target, from, FollowWorld::to(time))->keys == 20);
  CHECK(world.target.contents() == world.past[time]);
}

TEST_CASE("between two definitions, a table exists from its first item until its purge begins") {
  const auto table_at = [](WallTime time) {
    BucketInfo bucket{"b", true, true, 1, R"({"type":"dynamodb"})", "", {{"orders", 1}}};
    DefinitionReplay replay(bucket, 10, time);
    bucket.tables.front().id = 2;
    REQUIRE(replay.add(LoggedDefinition{50, encode_definition(bucket)}).has_value());
    for (const BackupChange& change :
         {BackupChange{20, "orders/a", "item"}, BackupChange{30, "orders/a", "", true},
          BackupChange{40, "orders/b", "item"}})
      if (change.stamp <= time) replay.add(change);
    return replay.result().tables.empty() ? 0 : replay.result().tables.front().id;
  };
  CHECK(table_at(29) == 1);
  CHECK(table_at(30) == 0);
  CHECK(table_at(40) == 2);
  CHECK(table_at(50) == 2);
}

TEST_CASE("a truncated page of changes does not decode") {
  const std::string bytes = encode_change_page({"cursor", 1, 2, 3, 4, true, "changes"});
  CHECK(encode_change_page(*decode_change_page(bytes)) == bytes);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(decode_change_page(bytes.substr(0, size)).has_value());
}

}  // namespace
}  // namespace ouro::backup::follow_test
