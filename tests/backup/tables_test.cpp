// Backups of DynamoDB tables: which tables they keep, and interrupted restores.
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::tables_test {

struct TableWorld : BackupWorld {
  TableWorld() {
    source.level = target.level = 5;
    source.buckets["app"] = {{}, R"({"conflict":"strong","type":"dynamodb"})", 1, source.era = 7};
    source.buckets["app"].tables = {{"carts", 1, "of carts"}, {"orders", 2, "of orders"}};
    for (const std::string table : {"carts/", "orders/", "deleted/"})
      for (int item = 0; item < 5; ++item) source.put("app", table + std::to_string(item), "{}");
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
  CHECK(world.environment.notices.find("table carts") != std::string::npos);
  REQUIRE(world.restore().has_value());
  world.check_only_orders_as("orders");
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
