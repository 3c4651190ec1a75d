// Backups of DynamoDB tables: which tables they keep, and interrupted restores.
#include "backup/format/table_list.hpp"
#include "backup/operations/checkpoint.hpp"
#include "runtime/backup_formats.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::tables_test {

struct TableWorld : BackupWorld {
  TableWorld() {
    source.buckets["app"] = {{}, R"({"conflict":"strong","type":"dynamodb"})", 1, source.era = 7};
    source.buckets["app"].tables = {{"carts", 1, "of carts"}, {"orders", 2, "of orders"}};
    for (const std::string table : {"carts/", "orders/", "deleted/"})
      for (int item = 0; item < 5; ++item) source.put("app", table + std::to_string(item), "{}");
  }

  void add_schema_record(std::string_view tables) {
    append_record(source.buckets["app"].records[0], {schema_record_key, {{"", "", 1, tables}}});
  }

  /// Rewrites a manifest as release 0.4.0 writes it.
  void strip_tables(const std::string& name) {
    Repository at = repository();
    Result<Manifest> manifest = at.read_manifest(name);
    REQUIRE(manifest.has_value());
    manifest->lists_tables = false;
    for (BucketBackup& bucket : manifest->buckets) bucket.info.tables.clear();
    REQUIRE(store.put(name, seal_manifest(*manifest, nullptr, environment)).has_value());
  }

  void create_as_0_4_0() {
    const Result<CreateReport> created = create();
    REQUIRE(created.has_value());
    strip_tables(manifest_name(created->summary.id));
  }

  void check_only_orders_as(const std::string& name) {
    const MemoryCluster::Bucket& app = target.buckets["app"];
    REQUIRE(app.tables.size() == 1);
    CHECK(app.tables[0].name == name);
    CHECK(app.tables[0].definition == "of orders");
    CHECK(app.records.size() == 5);
    CHECK(app.records.contains(hash64(name + "/4")));
    CHECK(target.locks.empty());
  }
};

TEST_CASE("a backup leaves out a table that is replaced before its cut, and a restore its items") {
  TableWorld world;
  world.environment.fault = [&world](const std::string& step) {
    if (step == "read app") world.source.buckets["app"].tables[0].id = 3;
    return Status();
  };
  REQUIRE(world.create().has_value());
  CHECK(world.environment.notices.contains("table carts"));
  const Result<RestoreReport> report = world.restore();
  REQUIRE(report.has_value());
  world.check_only_orders_as("orders");
  const ItemCounts skipped{{"carts", 5}, {"deleted", 5}};
  CHECK(report->skipped.at("app") == skipped);
  CHECK(report->problems.empty());
}

TEST_CASE("a backup without tables in its manifest restores those of its schema record") {
  TableWorld world;
  world.add_schema_record(R"([{"name":"orders","id":"2","definition":"of orders"}])");
  world.create_as_0_4_0();
  CHECK(world.problems().empty());
  RestoreOptions options;
  SECTION("whole") {}
  SECTION("one table") { options.table = "orders"; }
  const Result<RestoreReport> report = world.restore(options);
  REQUIRE(report.has_value());
  CHECK(report->problems.empty());
  CHECK(report->skipped.empty() == !options.table.empty());
  world.check_only_orders_as("orders");
}

TEST_CASE("a backup without table definitions deletes nothing, and its other buckets restore") {
  TableWorld world;
  world.target.buckets["app"] = world.source.buckets["app"];
  RestoreOptions options = replacing();
  SECTION("with items") {}
  SECTION("with empty tables") { world.source.buckets["app"].records.clear(); }
  SECTION("with a malformed schema record") { world.add_schema_record("[1]"); }
  SECTION("one table") { options.table = "orders"; }
  world.create_as_0_4_0();
  const std::string before = world.target.contents();
  const Result<RestoreReport> refused = world.restore(options);
  REQUIRE(!refused.has_value());
  CHECK(refused.error().message.contains("no table definitions"));
  CHECK(world.target.contents() == before);
  CHECK(world.target.locks.empty());

  REQUIRE(world.restore({.buckets = {"small"}}).has_value());
  CHECK(world.target.buckets["small"].records.size() == 3);
  CHECK(world.target.buckets["app"].tables.size() == 2);
}

TEST_CASE("missing table definitions fail a verification and a restore into empty buckets") {
  TableWorld world;
  world.create_as_0_4_0();
  CHECK(world.problems().contains("no table definitions"));
  const Result<RestoreReport> report = world.restore();
  REQUIRE(report.has_value());
  CHECK(report->problems.size() == 1);
  CHECK(report->skipped.at("app").at("orders") == 5);
  CHECK(world.target.buckets["large"].records.size() == 60);
  CHECK(world.target.locks.empty());
}

TEST_CASE("the backup of a bucket that had no tables replaces one that has some") {
  TableWorld world;
  world.target.buckets["app"] = world.source.buckets["app"];
  world.source.buckets["app"].tables.clear();
  SECTION("by its manifest") { REQUIRE(world.create().has_value()); }
  SECTION("by its schema record") {
    world.add_schema_record("[]");
    world.create_as_0_4_0();
  }
  CHECK(world.problems().empty());
  REQUIRE(world.restore(replacing()).has_value());
  CHECK(world.target.buckets["app"].tables.empty());
}

TEST_CASE("a backup that resumes one of release 0.4.0 reads the tables again") {
  TableWorld world;
  world.environment.fault = [](const std::string& step) {
    return step.starts_with("put " + manifest_name("")) ? Error{ErrorCode::io, "injected"}
                                                        : Status();
  };
  REQUIRE(!world.create().has_value());
  world.heal();
  world.strip_tables(checkpoint_name(world.source.founding));
  const Result<CreateReport> resumed = world.create(true);
  REQUIRE(resumed.has_value());
  CHECK(resumed->resumed);
  REQUIRE(world.restore().has_value());
  CHECK(world.target.buckets["app"].records.size() == 10);
}

TEST_CASE("a malformed list of tables is rejected") {
  for (const char* const list :
       {"", "{}", R"([{"name":"a"}])", R"([{"name":"a","id":"x","definition":""}])",
        R"([{"name":"b","id":"1","definition":""},{"name":"a","id":"2","definition":""}])"}) {
    CAPTURE(list);
    CHECK(!parse_table_list(list).has_value());
  }
}

TEST_CASE("the restore of a table that fails at any step is completed by repeating it") {
  RestoreOptions options = replacing();
  options.table = "orders";
  options.rename = "copy";
  int steps = 1;
  for (int failing = 0; failing < steps; ++failing) {
    CAPTURE(failing);
    TableWorld world;
    REQUIRE(world.create().has_value());
    int taken = 0;
    world.environment.fault = [&](const std::string&) {
      return taken++ == failing ? Error{ErrorCode::io, "injected"} : Status();
    };
    if (!world.restore(options)) REQUIRE(world.restore(options).has_value());
    steps = std::max(steps, taken);
    world.check_only_orders_as("copy");
  }
  CHECK(steps > 20);
}

}  // namespace ouro::backup::tables_test
