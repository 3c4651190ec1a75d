// Backups save the definitions of indexes, and restores declare them last.
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::indexes_test {
namespace {

constexpr const char* by_email = R"({"fields":["email"],"name":"email"})";
constexpr const char* by_other = R"({"fields":["other"],"name":"email"})";
constexpr const char* by_age = R"({"fields":["age"],"name":"age"})";

struct IndexedWorld : BackupWorld {
  IndexedWorld() {
    source.indexes["small"]["email"] = by_email;
    REQUIRE(create().has_value());
  }
};

TEST_CASE("a restore gives a bucket exactly the indexes of the backup") {
  IndexedWorld world;
  const std::string& manifest =
      world.store.objects.at(world.store.names("manifests/").back()).bytes;
  CHECK(check_object(manifest, ObjectKind::manifest)->version == 4);
  world.target.indexes["small"] = {{"email", by_other}, {"age", by_age}};
  REQUIRE(world.restore(replacing()).has_value());
  CHECK(world.target.indexes["small"] == world.source.indexes["small"]);
  REQUIRE(world.restore({"", {"small"}, "copy"}).has_value());
  CHECK(world.target.indexes["copy"] == world.source.indexes["small"]);
}

TEST_CASE("a restore by prefix keeps the indexes that a bucket has") {
  IndexedWorld world;
  world.target.indexes["small"] = {{"age", by_age}};
  RestoreOptions options = replacing();
  options.prefix = "key1";
  REQUIRE(world.restore(options).has_value());
  CHECK(world.target.indexes["small"].size() == 1);
  CHECK(world.target.indexes["small"].contains("age"));
  CHECK(world.environment.notices.contains(by_email));
}

TEST_CASE("a repeated restore by prefix creates the indexes that the interrupted one did not") {
  for (const bool resumes : {true, false}) {
    IndexedWorld world;
    world.source.indexes["small"]["age"] = by_age;
    REQUIRE(world.create().has_value());
    RestoreOptions options = replacing();
    options.prefix = "key1";
    world.environment.fault = [](const std::string& step) {
      return step == "create index email" ? Status(interruption()) : Status();
    };
    REQUIRE(world.restore(options).has_error());
    REQUIRE(world.target.indexes["small"].size() == 1);
    world.heal();
    world.target.put("small", resumes ? "other" : "key1", "later");
    const Result<RestoreReport> report = world.restore(options);
    REQUIRE(report.has_value());
    CHECK(report->resumed == resumes);
    CHECK(world.target.indexes["small"] == world.source.indexes["small"]);
  }
}

TEST_CASE("replacing some keys of a bucket does not bring back an index that was dropped") {
  IndexedWorld world;
  world.target.fill("small", 3, "later");
  RestoreOptions options = replacing();
  options.prefix = "key1";
  REQUIRE(world.restore(options).has_value());
  CHECK(world.target.indexes["small"].empty());
  CHECK(world.environment.notices.contains(by_email));
}

TEST_CASE("a restore keeps a strong bucket locked until its unique indexes are built") {
  for (const std::string end : {"ready", "failed"}) {
    BackupWorld world;
    world.add_strong_bucket();
    world.source.indexes["ledger"] = {{"age", by_age},
                                      {"id", R"({"fields":["id"],"name":"id","unique":true})"}};
    REQUIRE(world.create().has_value());
    int polls = 0;
    world.target.next_index_state = [&] {
      CHECK(world.target.locks.contains("ledger"));
      return ++polls < 3 ? "building" : end;
    };
    REQUIRE(world.restore().has_value());
    CHECK(polls == 3);
    CHECK(world.target.locks.empty());
    CHECK(world.target.indexes["ledger"] == world.source.indexes["ledger"]);
    CHECK((world.environment.notices.contains("has failed")) == (end == "failed"));
  }
}

}  // namespace
}  // namespace ouro::backup::indexes_test
