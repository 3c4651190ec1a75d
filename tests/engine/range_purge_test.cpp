// Many ranges are removed together, file by file.
#include "engine/range_purge.hpp"
#include "base/coding.hpp"
#include "engine/maintenance.hpp"
#include "sim/disk.hpp"
#include "tests/engine/range_fixture.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::engine::range_purge_test {
namespace {

bool step(RangePurge& purge) {
  const Result<bool> done = purge.step();
  REQUIRE(done);
  return *done;
}

std::string token(std::uint64_t sixty_fourths) {
  std::string key;
  put_big64(key, sixty_fourths << 58);
  return key;
}

TEST_CASE("a purge durably removes its ranges, and never uncovers an older value", "[purge]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    sim::FileSystem files;
    RangeDb source(files);
    source.fill();
    const Content before = source.model;
    std::vector<Range> ranges;
    for (int i = 0; i < 6; ++i) {
      const std::uint64_t start = random.next() % 60;
      const bool endless = random.next() % 16 == 0;
      ranges.push_back({key_of(start), endless ? "" : key_of(start + random.next() % 12)});
      erase(source.model, ranges.back());
    }
    RangePurge purge(*source.db, {{0, ranges}});
    while (!step(purge)) {
      if (random.next() % 3 == 0) source.db.lane.run_all();
      const Content now = source.db.content(0);
      CHECK(std::ranges::includes(before, now));
      CHECK(std::ranges::includes(now, source.model));
    }
    source.check();
    files.crash({sim::UnsyncedBytes::lost, sim::UnsyncedNames::lost, 0}, 1);
    REQUIRE(source.db.reopen());
    source.check();
    CHECK(source.db.get(1, key_of(5)) == "other table");
  }
}

TEST_CASE("a purge rewrites a file once, however many ranges it holds", "[purge]") {
  sim::FileSystem files;
  Options options = small_options();
  options.table_file_bytes = 1 << 20;
  TestDb db(files, options);
  REQUIRE(db.open());
  for (std::uint64_t i = 0; i < 64; ++i) REQUIRE(db.put(0, token(i), "value"));
  REQUIRE(db->compact_sync());
  std::vector<Range> quarter;
  for (std::uint64_t i = 0; i < 64; i += 4) quarter.push_back({token(i), token(i + 1)});
  const PurgeCost cost = estimate_purge(*db, 0, quarter);
  CHECK(cost.freed + cost.rewritten == db->stats().table_bytes);
  CHECK(cost.freed * 100 / db->stats().table_bytes == 25);

  RangePurge interrupted(*db, {{0, quarter}});
  step(interrupted);
  CHECK(db.content(0).size() == 48);
  const std::vector<std::uint64_t> rewritten = maintenance(*db).table_files();
  RangePurge repeated(*db, {{0, quarter}});
  while (!step(repeated)) db.lane.run_all();
  CHECK(maintenance(*db).table_files() == rewritten);
}

}  // namespace
}  // namespace ouro::engine::range_purge_test
