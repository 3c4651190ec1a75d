// Backups and restores of buckets with documents, counters and sets.
#include "backup/operations/bucket_types.hpp"
#include "backup/operations/restore_plan.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::typed_buckets_test {
namespace {

using namespace std::string_literals;

constexpr const char* counters = R"({"type":"counter"})";
constexpr const char* sets = R"({"type":"set"})";

/// Its bucket "views" is restored last.
struct CounterWorld : BackupWorld {
  CounterWorld() {
    source.buckets["views"].properties = counters;
    source.fill("views", 40, "7");
  }
};

TEST_CASE("a bucket without a readable type holds values") {
  for (const char* const properties : {"{}", "", "[", R"({"type":5})", R"({"type":"value"})"})
    CHECK(bucket_type({"b", true, false, 1, properties}) == "value");
  CHECK(bucket_type({"b", true, false, 1, sets}) == "set");
}

TEST_CASE("a restore creates a bucket with its type, also under another name") {
  CounterWorld world;
  REQUIRE(world.create().has_value());
  CHECK(world.problems().empty());
  REQUIRE(world.restore().has_value());
  CHECK(world.target.contents() == world.source.contents());
  REQUIRE(world.restore({"", {"views"}, "copy"}).has_value());
  CHECK(world.target.buckets["copy"].properties == counters);
}

TEST_CASE("a restore changes nothing if a target cannot take its bucket's type") {
  CounterWorld world;
  REQUIRE(world.create().has_value());
  world.target.fill("large", 1, "kept");
  SECTION("another type") { world.target.buckets["views"].properties = sets; }
  SECTION("a configured bucket of values") { world.target.buckets["views"].properties = "{}"; }
  SECTION("values into a typed bucket") { world.target.buckets["small"].properties = counters; }
  const std::string before = world.target.contents();
  RestoreOptions options = replacing();
  for (const char* const prefix : {"", "key"}) {
    options.prefix = options.escaped_prefix = prefix;
    const Result<RestoreReport> report = world.restore(options);
    REQUIRE(!report);
    CHECK(report.error().code == ErrorCode::invalid_argument);
    CHECK(report.error().message.contains("type=counter"));
    CHECK(world.target.contents() == before);
    CHECK(world.store.names("restores/").empty());
  }
}

TEST_CASE("only a confirmed restore of the whole bucket replaces one with the defaults") {
  CounterWorld world;
  REQUIRE(world.create().has_value());
  world.target.fill("views", 1, "v");
  const std::string before = world.target.contents();
  RestoreOptions by_prefix = replacing();
  by_prefix.prefix = "key";
  CHECK(world.restore(by_prefix).error().code == ErrorCode::invalid_argument);
  CHECK(world.restore().error().code == ErrorCode::exists);
  CHECK(world.target.contents() == before);
  REQUIRE(world.restore(replacing()).has_value());
  CHECK(world.target.contents() == world.source.contents());
}

TEST_CASE("counters keep their restore id through retries and a resume, but not a second restore") {
  CounterWorld world;
  REQUIRE(world.create().has_value());
  int writes = 0;
  world.environment.fault = [&writes](const std::string& step) -> Status {
    if (step != "after write views") return {};
    if (++writes == 1) return Error{ErrorCode::busy, "timeout"};
    return writes == 3 ? Status(interruption()) : Status();
  };
  REQUIRE(!world.restore());
  REQUIRE(world.restore()->resumed);
  CHECK(writes > 3);
  CHECK(world.target.contents() == world.source.contents());
  const std::set<std::uint64_t>& ids = world.target.restore_ids["views"];
  CHECK(ids.size() == 1);
  CHECK(!ids.contains(0));
  CHECK(world.target.restore_ids["large"] == std::set<std::uint64_t>{0});
  REQUIRE(world.restore(replacing()).has_value());
  CHECK(ids.size() == 2);
}

TEST_CASE("a journal keeps its flag beside a restore id, and its old content without one") {
  SeededRandom random(1);
  for (const bool into_empty : {false, true}) {
    RestoreJournal journal;
    journal.into_empty = into_empty;
    const std::string plain = seal_journal(journal, random);
    CHECK(*open_object(*check_object(plain, ObjectKind::journal), nullptr) ==
          (into_empty ? "e" : ""));
    journal.restore_id = 'e';
    const Result<RestoreJournal> opened = open_journal(seal_journal(journal, random));
    CHECK(opened->into_empty == into_empty);
    CHECK(opened->restore_id == journal.restore_id);
  }
}

TEST_CASE("a prefix is escaped for sets, and only for them") {
  BackupWorld world;
  world.source.buckets["tags"].properties = world.target.buckets["tags"].properties = sets;
  // The sets "a" and "a\0b", each with the member "m".
  const std::string other = "a\0m"s, selected = "a\1\1b\0m"s;
  world.source.put("tags", other, "");
  world.source.put("tags", selected, "");
  world.source.put("small", "a\0b"s, "plain");
  REQUIRE(world.create().has_value());
  world.target.put("tags", "a\0kept"s, "");
  world.target.put("tags", "a\1\1b\0replaced"s, "");
  RestoreOptions options = replacing();
  options.prefix = "a\0"s;
  options.escaped_prefix = "a\1\1";
  CHECK(world.restore(options)->keys == 2);
  const auto& members = world.target.buckets["tags"].records;
  CHECK(members.size() == 2);
  CHECK(members.contains(hash64(selected)));
  CHECK(members.contains(hash64("a\0kept"s)));
  options.buckets = {"tags"};
  options.prefix = "a\0m"s;
  options.escaped_prefix = "a\1\1m";
  CHECK(world.restore(options).error().code == ErrorCode::not_found);
}

}  // namespace
}  // namespace ouro::backup::typed_buckets_test
