// Value files: partial reads, space, corruption and repair.
#include "engine/encryption/key_usage.hpp"
#include "engine/maintenance.hpp"
#include "engine/offline/repair.hpp"
#include "engine/range_purge.hpp"
#include "engine/sampling.hpp"
#include "engine/value_salvage.hpp"
#include "tests/engine/db_fixture.hpp"
#include "tests/engine/range_fixture.hpp"
#include "tests/engine/value_fixture.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::engine::value_files_test {
namespace {

TEST_CASE("reads of heads touch no value file", "[values]") {
  ValueFixture t;
  t.put(40, "small");
  t.fill(40);
  t.forbid_value_reads();
  CHECK(t.read(7, no_bytes) == t.head(7));
  CHECK(t.read(40, no_bytes) == "small");
  const auto rows = t.db->scan(0, {}, {.body = no_bytes});
  for (std::uint64_t i = 0; i < 40; ++i, rows->next())
    REQUIRE((rows->valid() && rows->value() == t.head(i)));
  CHECK(code_of(t.db->get(0, t.key(7))) == ErrorCode::io);
  CHECK(t.db.content(0).contains("error"));
}

TEST_CASE("a slice of a value reads only its chunks", "[values]") {
  ValueFixture t;
  const std::string value = t.noise(100'000) + std::string(600'000, 'c') + t.noise(100'000);
  t.put(0, value);
  t.flush();
  CHECK(t.space_ratio() < 0.3);
  CHECK(t.matches_model());
  t.corrupt(0);
  const std::string body = value.substr(8);
  for (const ByteSlice slice :
       {ByteSlice{65'536, 1}, {131'071, 2}, {70'000}, {0, 5, true}, {799'990, 100}, {900'000, 1}}) {
    CAPTURE(slice.offset, slice.size);
    CHECK((t.read(0, slice) ==
           t.head(0) + body.substr(slice.begin_in(body.size()), slice.size_in(body.size()))));
  }
  CHECK(code_of(t.db->get(0, t.key(0), {.body = {65'535, 2}})) == ErrorCode::corruption);
}

TEST_CASE("a value that was read is cached, and a get keeps to its limit", "[values]") {
  ValueFixture t;
  t.fill(40);
  CHECK(code_of(t.db->get(0, t.key(3), {.bytes_max = 1000})) == ErrorCode::would_block);
  CHECK(t.read(3, {}) == t.model.at(t.key(3)));
  t.forbid_value_reads();
  CHECK(t.read(3, {}) == t.model.at(t.key(3)));
}

TEST_CASE("a fill copies few values, and overwrites stay within 1.5 times the live data",
          "[values]") {
  ValueFixture t;
  t.fill(600, 4000);
  CHECK(t.db->stats().compaction_bytes_written < 600 * 4000 / 2);
  double worst = 0;
  for (int i = 0; i < 1500; ++i) {
    t.put(t.random.below(600), t.noise(4000));
    if (i % 8 == 0) worst = std::max(worst, t.space_ratio());
  }
  CHECK(worst < 1.5);
  CHECK(t.matches_model());
}

TEST_CASE("small value files are joined", "[values]") {
  ValueFixture t;
  for (std::uint64_t i = 0; i < 100; ++i) {
    t.put(i * 37 % 100, t.noise(200));
    t.flush();
  }
  CHECK(t.paths().size() < 12);
  CHECK(t.matches_model());
}

TEST_CASE("the space of removed values comes back without further writes", "[values]") {
  std::string expired_before;
  bool shrinks = false;
  Options options = value_options();
  options.tables[0].may_drop = [&](std::string_view key, std::string_view) {
    return !shrinks && key < expired_before;
  };
  options.tables[0].shrink = [&](std::string_view key, std::string_view value) {
    return key < expired_before && value.starts_with("head:") ? std::optional<std::string>("rest")
                                                              : std::nullopt;
  };
  ValueFixture t(options);
  t.fill(300);
  t.model.erase(t.model.begin(), t.model.find(t.key(150)));
  SECTION("deleted") {
    for (std::uint64_t i = 0; i < 150; ++i) REQUIRE(t.db.remove(0, t.key(i)));
    t.reclaim_all(200);
  }
  SECTION("expired") {
    expired_before = t.key(150);
    t.reclaim_all(200);
  }
  SECTION("shrunk") {
    expired_before = t.key(150);
    shrinks = true;
    t.reclaim_all(200);
    for (std::uint64_t i = 0; i < 150; ++i) t.model[t.key(i)] = "rest";
  }
  SECTION("dropped") { REQUIRE(t.db->drop_range(0, {{}, t.key(150)})); }
  SECTION("purged on a full disk") {
    constexpr std::uint64_t large = 1 << 30;
    t.files.set_capacity(large);
    t.files.set_capacity(large - *t.files.free_space("db") + 50'000);
    RangePurge purge(*t.db, {{0, {{{}, t.key(150)}}}});
    for (Result<bool> done = false; !*done; t.db.lane.run_all())
      REQUIRE((done = purge.step()).has_value());
  }
  t.db.lane.run_all();
  CHECK(t.space_ratio() < 1.3);
  CHECK(t.matches_model());
}

TEST_CASE("snapshots, iterators and checkpoints keep their values through a collection",
          "[values]") {
  ValueFixture t;
  t.fill(60);
  const Content before = t.model;
  REQUIRE(t.db->checkpoint("copy"));
  const auto snapshot = t.db->snapshot();
  const auto rows = t.db->scan(0, {});
  t.fill(60);
  t.reclaim_all(0);
  CHECK((t.db.content(0, snapshot.get()) == before));
  Content scanned;
  for (; rows->valid(); rows->next()) scanned.emplace(rows->key(), rows->value());
  CHECK((scanned == before));
  TestDb copy(t.files, small_options("copy"));
  REQUIRE(copy.open());
  CHECK((copy.content(0) == before));
}

TEST_CASE("samples find a few large values among many small ones, without reading them",
          "[values]") {
  ValueFixture t;
  for (std::uint64_t i = 0; i < 2000; ++i) t.put(i, t.noise(i % 700 == 350 ? 200'000 : 16));
  REQUIRE(t.db->compact_sync());
  t.forbid_value_reads();
  double bytes = 0;
  REQUIRE(sample_table(*t.db, 0, {.blocks = 16}, [&bytes](const SampledEntry& entry) {
    bytes += entry.weight * static_cast<double>(entry.value_size);
    return Status();
  }));
  CHECK(std::abs(bytes - 632'000) < 40'000);
  CHECK(*stored_bytes(*t.db, 0, {t.key(1000), t.key(1100)}) / 10'000 == 20);
  CHECK(*stored_bytes(*t.db, 0, {t.key(1100), t.key(1200)}) < 10'000);
}

TEST_CASE("the scrub finds a corrupt value, and quarantine loses only its key", "[values]") {
  ValueFixture t;
  t.fill(100);
  t.corrupt(42);
  while (!t.db->scrub(5000).round_complete) {
  }
  const Health health = t.upkeep().health();
  REQUIRE(health.damaged.size() == 1);
  CHECK(health.damaged[0].path.ends_with(".val"));
  REQUIRE(t.db->compact_sync());
  const auto damage = t.upkeep().assess(health.damaged[0].number);
  REQUIRE((damage && damage->lost));
  CHECK(damage->lost->start == t.key(42));
  CHECK(damage->lost->end == t.key(42) + '\0');
  CHECK(code_of(t.upkeep().quarantine({damage->file, 0, {}}, true)) == ErrorCode::corruption);
  REQUIRE(t.upkeep().quarantine(*damage, true));
  t.db.lane.run_all();
  t.model.erase(t.key(42));
  CHECK(t.matches_model());
  CHECK(t.db->verify()->damage.empty());
  CHECK(t.paths().size() == t.db->stats().value_files);
  CHECK(t.files.list("db/quarantine")->size() == 1);
}

TEST_CASE("a corrupt value file goes once no reader can see its unreadable values",
          "[values][rot]") {
  ValueFixture t;
  for (std::uint64_t i = 0; i < 5; ++i) t.put(i, t.noise(2000));
  t.flush();
  t.corrupt(1);
  REQUIRE(code_of(t.db->get(0, t.key(1))) == ErrorCode::corruption);
  ValueSalvage salvage;
  const auto step = [&, file = t.upkeep().health().damaged.at(0).number] {
    Result<SalvageStep> done = salvage.step(*t.db, file);
    REQUIRE(done);
    return *done;
  };
  CHECK(step().keys == std::vector{t.key(1)});

  std::shared_ptr<const Snapshot> earlier = t.db->snapshot();
  t.put(1, "new");
  CHECK(step().keys.empty());
  CHECK(code_of(t.db->get(0, t.key(1), {earlier.get()})) == ErrorCode::corruption);
  earlier.reset();

  t.corrupt(3);  // which the list of unreadable values does not have yet
  CHECK_FALSE(step().quarantined);
  CHECK(step().keys == std::vector{t.key(3)});
  t.put(3, "new");
  CHECK(step().quarantined);
  CHECK(t.upkeep().health().damaged.empty());
  CHECK(t.matches_model());
}

TEST_CASE("a corrupt table file is replaced before a corrupt value file that it points into",
          "[values]") {
  ValueFixture t;
  t.fill(100);
  REQUIRE(t.db->compact_sync());
  t.db.lane.run_all();
  t.corrupt(42);
  t.files.flip(t.paths(".sst").front(), 60);
  CHECK(code_of(t.db->get(0, t.key(42))) == ErrorCode::corruption);
  for (int attempt = 0; attempt < 3 && !t.upkeep().health().damaged.empty(); ++attempt) {
    const auto damage = t.upkeep().assess(t.upkeep().health().damaged.front().number);
    REQUIRE(damage);
    CHECK(t.upkeep().quarantine(*damage, true).has_value() == (attempt > 0));
  }
  CHECK(t.db->verify()->damage.empty());
  CHECK(t.db.content(0).size() > 85);
}

TEST_CASE("a crash at any step of a collection or a quarantine loses no readable value",
          "[values][crash]") {
  bool quarantines = false;
  SECTION("collection") {}
  SECTION("quarantine") { quarantines = true; }
  for (std::uint64_t step = 0;; ++step) {
    CAPTURE(step);
    ValueFixture t;
    t.fill(30);
    t.fill(10);
    if (quarantines) {
      t.corrupt(20);
      t.model.erase(t.key(20));
      REQUIRE(code_of(t.db->get(0, t.key(20))) == ErrorCode::corruption);
    }
    const std::uint64_t stop = t.files.changes() + step;
    t.files.stop_after_change(stop);
    if (!quarantines) {
      for (const std::uint64_t file : t.upkeep().table_files())
        static_cast<void>(t.upkeep().reclaim(file, {}));
    } else if (const auto damage = t.upkeep().assess(t.upkeep().health().damaged.at(0).number)) {
      static_cast<void>(t.upkeep().quarantine(*damage, true));
    }
    t.db.lane.run_all();
    for (const sim::CrashPolicy& policy : sim::crash_policies()) {
      const auto crashed = t.files.after_crash(policy, step);
      TestDb db(*crashed, value_options());
      REQUIRE(db.open());
      for (const auto& [key, value] : t.model) REQUIRE((db.get(0, key) == value));
      db.lane.run_all();
      REQUIRE(files_in(*crashed, "db", ".val").size() == db->stats().value_files);
    }
    if (t.files.changes() > stop) continue;
    CHECK(step > 5);
    break;
  }
}

TEST_CASE("repair keeps every value that can still be read", "[values]") {
  ValueFixture t;
  t.fill(100);
  t.db.close();
  const std::string path = t.paths().front();
  SECTION("a flipped value") { t.corrupt(42); }
  SECTION("a flipped header") { t.files.flip(path, 3); }
  SECTION("a truncated file") { t.files.truncate(path, 5000); }
  SECTION("a missing file") { REQUIRE(t.files.remove(path)); }
  SECTION("no manifest") {
    t.corrupt(42);
    for (const std::string& file : t.paths(""))
      if (file.starts_with("db/manifest")) REQUIRE(t.files.remove(file));
  }
  std::string stored;
  for (const std::string& file : t.paths()) stored += t.files.bytes(file);
  std::erase_if(t.model, [&stored](const auto& row) {
    return stored.find(row.second.substr(8)) == std::string::npos;
  });
  const auto report = repair(t.files, "db", {.tables = value_options().tables});
  REQUIRE((report && report->done));
  REQUIRE(t.db.open());
  CHECK(t.model.size() > 70);
  CHECK(t.matches_model());
  CHECK(t.db->verify()->damage.empty());
}

TEST_CASE("value files are encrypted, and reclaiming each file replaces them all", "[values]") {
  const EncryptedTestDbs encrypted;
  ValueFixture t;
  t.fill(100);
  const std::vector<std::string> before = t.paths();
  const auto stored = list_stored_files(t.files, "db");
  REQUIRE(before.size() > 3);
  for (const std::string& path : before) {
    CHECK(!t.files.bytes(path).contains(t.model.at(t.key(42)).substr(100, 16)));
    CHECK(std::ranges::count(*stored, path, &StoredFile::path) == 1);
  }
  t.reclaim_all(0);
  for (const std::string& path : before) CHECK_FALSE(t.files.exists(path));
  CHECK(t.matches_model());
}

TEST_CASE("compaction moves the values of older table files", "[values]") {
  ValueFixture t;
  enable_value_files(*t.db, 1 << 20);
  t.fill(50);
  CHECK(t.paths().empty());
  enable_value_files(*t.db, 100);
  t.reclaim_all(0);
  CHECK(t.db->stats().value_bytes > 50 * 2000);
  CHECK(t.matches_model());
}

}  // namespace
}  // namespace ouro::engine::value_files_test
