// Bulk loads beside other work. Their crashes and faults are in range_sweep_test.cpp.
#include "engine/bulk_load.hpp"

#include "engine/reserve.hpp"
#include "tests/engine/range_fixture.hpp"

#include <string>

namespace ouro::engine::bulk_load_test {
namespace {

struct Loading {
  sim::FileSystem files;
  RangeDb target{files};
  BulkLoad load{*target.db, 0};
};

TEST_CASE_METHOD(Loading, "a bulk load is invisible until its install, and uses no log",
                 "[ranges]") {
  const std::uint64_t logged = target.db->stats().log_bytes;
  REQUIRE(load.add("a", "1"));
  CHECK(target.db.get(0, "a") == "-");
  REQUIRE(load.install());
  CHECK(target.db.get(0, "a") == "1");
  CHECK(target.db->stats().log_bytes == logged);
}

TEST_CASE("compactions on both sides of a bulk load go on", "[ranges]") {
  const auto format = each_db_format();
  Loading f;
  SeededRandom random(2);
  unsigned installs = 0;
  for (std::uint64_t i = 100; i < 400; ++i) {
    const std::string value = f.target.model[key_of(i)] = random_text(random, 300);
    REQUIRE(f.load.add(key_of(i), value));
    f.target.put(i % 2 * 500 + i % 37, value);
    REQUIRE(f.target.db.put(1, key_of(i), value));
    // Some installs thus meet a compaction that is half done.
    if (i % 2 == 0) f.target.db.lane.run_one();
    if (!f.load.is_due()) continue;
    REQUIRE(f.load.install());
    ++installs;
  }
  REQUIRE(f.load.install());
  CHECK(installs > 2);
  CHECK(f.target.db->stats().compactions > 2);
  REQUIRE(f.target.db.reopen());
  f.target.check();
}

TEST_CASE_METHOD(Loading, "a removal in its range keeps a bulk load out", "[ranges]") {
  REQUIRE(load.add(key_of(1), "1"));
  REQUIRE(load.add(key_of(3), "3"));
  target.remove(3);
  CHECK(check_unused(*target.db, 0, {key_of(1), key_of(3)}));
  CHECK(code_of(check_unused(*target.db, 0, {})) == ErrorCode::exists);
  CHECK(code_of(load.install()) == ErrorCode::exists);
  CHECK(files_in(files, "db", ".sst").empty());
}

TEST_CASE_METHOD(Loading, "a bulk load refuses keys that do not ascend", "[ranges]") {
  CHECK(code_of(load.add("", "0")) == ErrorCode::invalid_argument);
  REQUIRE(load.add("b", "1"));
  CHECK(code_of(load.add("b", "2")) == ErrorCode::invalid_argument);
  CHECK(code_of(load.add("a", "3")) == ErrorCode::invalid_argument);
  REQUIRE(load.install());
  CHECK(target.db.content(0) == Content{{"b", "1"}});
}

TEST_CASE("a bulk load stops at the disk reserve", "[ranges]") {
  sim::FileSystem files;
  files.set_capacity(3 << 20);
  Options options = small_options();
  options.memtable_bytes = 1 << 20;  // half of the reserve
  options.memory_bytes = 8 << 20;
  TestDb db(files, options);
  REQUIRE(db.open());
  BulkLoad load(*db, 0);
  SeededRandom random(3);
  Status added;
  for (std::uint64_t i = 0; added; ++i)
    added = load.add(key_of(10'000 + i), random_text(random, 200));
  CHECK(code_of(added) == ErrorCode::no_space);
  CHECK(reserve_of(*db).in_use);
  CHECK(*files.free_space("db") > 1 << 20);
}

TEST_CASE_METHOD(Loading, "closing the database removes an unfinished bulk load", "[ranges]") {
  REQUIRE(load.add("a", "1"));
  CHECK(files_in(files, "db", ".sst").size() == 1);
  target.db.close();
  CHECK(files_in(files, "db", ".sst").empty());
}

}  // namespace
}  // namespace ouro::engine::bulk_load_test
