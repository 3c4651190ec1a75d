// From feature level 4, a restore is one step for clients.
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::restore_locks_test {
namespace {

struct LockingWorld : BackupWorld {
  LockingWorld() {
    source.level = target.level = 4;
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

TEST_CASE("a failed restore and a later backup both report the locked buckets") {
  LockingWorld world;
  world.environment.fault = [](const std::string& step) -> Status {
    return step == "write small" ? interruption() : Status();
  };
  REQUIRE(!world.restore());
  CHECK(world.environment.notices.find("DELETE /v1/backup/restores/") != std::string::npos);
  world.heal();
  world.store.objects.clear();
  REQUIRE(world.create_of(world.target).has_value());
  CHECK(world.environment.notices.find("may lack keys") != std::string::npos);
}

}  // namespace
}  // namespace ouro::backup::restore_locks_test
