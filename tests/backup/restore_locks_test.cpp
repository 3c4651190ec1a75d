// A restore is one step for clients.
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::restore_locks_test {
namespace {

struct LockingWorld : BackupWorld {
  LockingWorld() {
    add_strong_bucket();
    REQUIRE(create().has_value());
  }
};

TEST_CASE("wherever a restore dies, its buckets are unchanged, restored or locked") {
  for (const char* const prefix : {"", "key1"}) {
    RestoreOptions options = replacing();
    options.prefix = prefix;
    for (int last = 0, steps = 1; last < steps; ++last) {
      CAPTURE(prefix, last);
      LockingWorld world;
      REQUIRE(world.restore().has_value());
      world.target.buckets["ledger"].properties = R"({"conflict":"strong"})";
      world.target.put("ledger", "key1", "newer");
      world.target.put("small", "key1", "newer");
      const std::string before = world.target.contents();
      steps = 0;
      world.environment.fault = [&](const std::string&) -> Status {
        return steps++ < last ? Status() : interruption();
      };
      static_cast<void>(world.restore(options));
      const std::string left = world.target.contents();
      const bool locked = world.target.locks.contains("ledger");
      CHECK(world.target.buckets["ledger"].era != 0);

      world.heal();
      REQUIRE(world.restore(options).has_value());
      CHECK(world.target.locks.empty());
      CHECK((locked || left == before || left == world.target.contents()));
    }
  }
}

TEST_CASE("a key that arrives before the lock is not replaced without permission") {
  LockingWorld world;
  world.environment.fault = [&world](const std::string& step) {
    if (step == "lock") world.target.put("small", "key1", "newer");
    return Status();
  };
  CHECK(world.restore().error().code == ErrorCode::exists);
  CHECK(world.target.keys_written == 0);
  CHECK(world.target.locks.empty());
}

TEST_CASE("a failed restore reports its locks, and a later backup fails") {
  LockingWorld world;
  world.environment.fault = [](const std::string& step) -> Status {
    return step == "write small" ? interruption() : Status();
  };
  REQUIRE(!world.restore());
  CHECK(world.environment.notices.contains("DELETE /v1/backup/restores/"));
  world.heal();
  world.store.objects.clear();
  const auto created = world.create_of(world.target);
  REQUIRE(!created);
  CHECK(created.error().message.contains("DELETE /v1/backup/restores/"));
  CHECK(world.store.names("manifests/").empty());
}

/// A whole restore by prefix, which leaves no lock and changes no generation.
void restore_a_prefix(MemoryCluster& cluster) {
  const std::vector<std::string> names{"large"};
  REQUIRE(cluster.lock(0x1f, "key1", names).has_value());
  cluster.put("large", "key1", "restored");
  REQUIRE(cluster.unlock(0x1f).has_value());
}

TEST_CASE("a backup fails if a restore begins and ends between two of its reads") {
  LockingWorld world;
  bool restored = false;
  world.environment.fault = [&](const std::string& step) {
    if (step == "after scan" && !std::exchange(restored, true)) restore_a_prefix(world.source);
    return Status();
  };
  const auto created = world.create();
  REQUIRE(!created);
  CHECK(created.error().message.starts_with("conversion or restore 000000000000001f ran"));
  CHECK(world.store.names("manifests/").size() == 1);

  // The checkpoint has keys from before the restore.
  REQUIRE(!world.store.names("checkpoints/").empty());
  const auto again = world.create(true);
  REQUIRE(again.has_value());
  CHECK(!again->resumed);
}

TEST_CASE("a restore that was abandoned changes nothing more, and claims no locks") {
  for (const char* const moment : {"after lock", "after write large"}) {
    CAPTURE(moment);
    LockingWorld world;
    world.target.fill("large", 5, "old");
    std::string abandoned;
    world.environment.fault = [&](const std::string& step) {
      if (step != moment || !abandoned.empty()) return Status();
      world.target.locks.clear();
      world.target.put("large", "key1", "acknowledged");
      abandoned = world.target.contents();
      return Status();
    };
    RestoreOptions options = replacing();
    options.buckets = {"large"};
    CHECK(!world.restore(options));
    CHECK(world.target.contents() == abandoned);
    CHECK(!world.environment.notices.contains("clients cannot use"));
  }
}

TEST_CASE("keys that differ under a lock are not blamed on clients") {
  LockingWorld world;
  world.environment.fault = [&world](const std::string& step) {
    if (step == "after write small") world.target.put("small", "key1-hinted", "earlier");
    return Status();
  };
  RestoreOptions options = replacing();
  options.buckets = {"small"};
  options.prefix = "key1";
  const auto restored = world.restore(options);
  REQUIRE(!restored);
  CAPTURE(restored.error().message);
  CHECK(restored.error().message.contains("pending as hints"));
  CHECK(!restored.error().message.contains("client"));
}

}  // namespace
}  // namespace ouro::backup::restore_locks_test
