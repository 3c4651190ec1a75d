// The collection of value files under load: its bound, its priority and its backpressure.
#include "engine/compaction/value_picker.hpp"
#include "tests/engine/value_fixture.hpp"

#include <algorithm>
#include <vector>

namespace ouro::engine::value_collection_test {
namespace {

/// Flushes without running the lanes.
void add_runs(ValueFixture& t, unsigned runs) {
  for (unsigned i = 0; i < runs; ++i) {
    REQUIRE(t.db.put(1, "key", "value"));
    REQUIRE(t.db->flush_sync());
  }
}

/// Leaves a quarter of each value file as garbage, with the lanes' jobs still waiting.
void make_garbage(ValueFixture& t) {
  t.fill(400);
  REQUIRE(t.db->drop_range(0, {{}, t.key(110)}));
}

TEST_CASE("overwrites stay within 1.75 times the live data, also during compactions",
          "[values][collection]") {
  Options options = value_options();
  options.level0_runs_max = Options().level0_runs_max;
  options.level0_runs_stop = Options().level0_runs_stop;
  std::uint64_t keys = 600;
  SECTION("memtables much smaller than files") { options.table_file_bytes = 2 << 20; }
  SECTION("data of 16 memtables") { keys = 128; }
  ValueFixture t(options);
  t.fill(keys, 4000);
  double peak = 0;
  for (std::uint64_t i = 0; i < 2 * keys; ++i) {
    const std::string key = t.key(t.random.below(keys));
    REQUIRE(t.db.put(0, key, t.model[key] = t.noise(4000)));
    while (t.db.lane.run_one()) peak = std::max(peak, t.space_ratio());
  }
  CHECK(peak <= 1.75);
  CHECK(t.matches_model());
}

TEST_CASE("a table of 80 memtables without value files stays within 1.75 times its merged size",
          "[collection]") {
  Options options = value_options();
  options.level0_runs_max = Options().level0_runs_max;
  options.level0_runs_stop = Options().level0_runs_stop;
  options.tables[0].split = [](std::string_view, std::string_view) {
    return std::optional<ValueSplit>();
  };
  SECTION("memtables as large as files") {}
  SECTION("memtables much smaller than files") { options.table_file_bytes = 1 << 20; }
  constexpr std::uint64_t keys = 2400;
  ValueFixture t(options);
  t.fill(keys, 1000);
  double peak = 0;
  for (std::uint64_t i = 0; i < keys; ++i) {
    const std::string key = t.key(t.random.below(keys));
    REQUIRE(t.db.put(0, key, t.model[key] = t.noise(1000)));
    while (t.db.lane.run_one()) peak = std::max(peak, t.space_ratio());
  }
  REQUIRE(t.db->compact_sync());
  t.db.lane.run_all();
  CHECK(peak <= 1.75 * t.space_ratio());
  CHECK(t.matches_model());
}

TEST_CASE("a merge copies the worst files, up to an eighth of the values or four full files",
          "[values][collection]") {
  const auto relocated = [](std::uint64_t files) {
    constexpr std::uint64_t live = 32 << 20;
    FileMeta table;
    std::vector<ValueFileShape> values;
    for (std::uint64_t number = 1; number <= files; ++number) {
      table.values.push_back({number, live});
      values.push_back({number, live, live + number});
    }
    TableShape shape;
    shape[1].push_back({&table});
    CompactionPlan plan;
    plan.inputs = {table.number};
    add_relocations(plan, {shape, values, Options()});
    return plan.relocate;
  };
  CHECK(relocated(24) == std::vector<std::uint64_t>{22, 23, 24});
  CHECK(relocated(1000).size() == 8);
}

TEST_CASE("a full level 0 is merged before garbage is collected", "[values][collection]") {
  ValueFixture t;
  make_garbage(t);
  add_runs(t, value_options().level0_runs_max);
  const Stats before = t.db->stats();
  while (t.db->stats().compactions == before.compactions) REQUIRE(t.db.lane.run_one());
  CHECK(t.db->stats().value_garbage_bytes == before.value_garbage_bytes);
  t.db.lane.run_all();
  CHECK(t.db->stats().value_garbage_bytes < before.value_garbage_bytes);
}

TEST_CASE("reclaiming a file first merges a level 0 that is behind", "[values][collection]") {
  ValueFixture t;
  t.fill(10);
  add_runs(t, 6);
  REQUIRE(t.db->pressure().permille > 500);
  REQUIRE(t.upkeep().reclaim(t.upkeep().table_files().back(), {0, 0}));
  CHECK(t.db->pressure().permille < 500);
}

TEST_CASE("writes that outrun a collection raise the pressure until it catches up",
          "[values][collection]") {
  ValueFixture t;
  make_garbage(t);
  CHECK(t.db->pressure().permille < 500);
  REQUIRE(t.db.put(0, "large", t.noise(100'000)));
  REQUIRE(t.db->flush_sync());
  unsigned highest = 0;
  while (t.db.lane.run_one())
    if (const Pressure now = t.db->pressure(); now.reason == "value garbage")
      highest = std::max(highest, now.permille);
  CHECK(highest > 500);
  CHECK(t.db->pressure().permille < 500);
}

TEST_CASE("only growth while a collection is due is a backlog", "[values][collection]") {
  Options options;
  options.memtable_bytes = 10;
  GarbageBacklog backlog;
  CHECK(backlog.update({1000, 0}, options) == 0);
  CHECK(backlog.update({12'000, 0}, options) == 0);   // a fill
  CHECK(backlog.update({6000, 6000}, options) == 0);  // a mass delete
  CHECK(backlog.update({6000, 3000}, options) == 0);
  CHECK(backlog.update({6000, 3360}, options) == 600);
  CHECK(backlog.update({6000, 9000}, options) == GarbageBacklog::permille_max);
  CHECK(backlog.update({20'000, 1000}, options) == 0);
  CHECK(backlog.update({20'000, 2000, 3000}, options) == 500);  // level 0 is overdue
}

}  // namespace
}  // namespace ouro::engine::value_collection_test
