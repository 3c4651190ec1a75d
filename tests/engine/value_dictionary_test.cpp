// The dictionaries of value files: space, relocation, corruption, crashes and encryption.
#include "engine/offline/repair.hpp"
#include "engine/table/table_format.hpp"
#include "engine/value/value_format.hpp"
#include "tests/engine/value_fixture.hpp"

#include <string>
#include <utility>

namespace ouro::engine::value_dictionary_test {
namespace {

/// Each value is incompressible, but three quarters of it are common to all.
struct Records : ValueFixture {
  using ValueFixture::ValueFixture;

  void write(std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t i = first; i < first + count; ++i) put(i, noise(48) + common);
    flush();
  }
  /// The offsets of both copies of a file's dictionary.
  std::pair<std::size_t, std::size_t> copies(const std::string& path) {
    const std::string bytes = files.bytes(path);
    const std::size_t marker = bytes.size() - chunk_overhead - sizeof(std::uint32_t);
    const auto size = load_fixed<std::uint32_t>(bytes.data() + marker + chunk_header_size);
    REQUIRE(size > 0);
    return {bytes.find(bytes.substr(marker - size, size - sizeof(std::uint64_t))), marker - size};
  }
  bool is_stored(const std::string& text) {
    for (const std::string& path : paths())
      if (files.bytes(path).contains(text)) return true;
    return false;
  }
  std::size_t bytes_per_value() { return db->stats().value_bytes / model.size(); }

  std::string common = noise(152);
};

TEST_CASE("similar values share a dictionary once that is enabled", "[values][dictionary]") {
  Records t(value_options(), false);
  t.write(0, 80);
  REQUIRE(t.db.reopen());
  t.reclaim_all(0);
  CHECK(t.bytes_per_value() > 200);
  CHECK(decode_table_header(t.files.bytes(t.paths().at(0)).substr(0, table_header_size))->version ==
        value_format_version);
  enable_value_dictionaries(*t.db);
  t.reclaim_all(0);
  CHECK(t.bytes_per_value() < 100);
  REQUIRE(t.db.reopen());  // the files keep the setting
  t.reclaim_all(0);
  CHECK(t.bytes_per_value() < 100);
  CHECK(t.db->stats().value_garbage_bytes == 0);
  CHECK(t.read(70, {100, 20}) == t.head(70) + t.model.at(t.key(70)).substr(108, 20));
  CHECK(t.matches_model());
}

TEST_CASE("unrelated values get no dictionary", "[values][dictionary]") {
  Records t;
  t.fill(80, 200);
  CHECK(t.bytes_per_value() == 192 + chunk_overhead);
}

TEST_CASE("a rewrite removes a deleted value from the dictionary", "[values][dictionary]") {
  Records t;
  t.write(0, 80);
  const std::string secret = t.model.at(t.key(0)).substr(8, 32), path = t.paths().at(0);
  REQUIRE(t.files.bytes(path).find(secret, t.copies(path).second) != std::string::npos);
  REQUIRE(t.db.remove(0, t.key(0)));
  t.model.erase(t.key(0));
  REQUIRE(t.db->compact_sync());
  t.reclaim_all(0);
  CHECK_FALSE(t.is_stored(secret));
  CHECK(t.matches_model());
}

TEST_CASE("values leave their dictionary for a file without one", "[values][dictionary]") {
  Records t;
  t.write(0, 80);
  t.db.options().compress = false;
  REQUIRE(t.db.reopen());
  t.reclaim_all(0);
  CHECK(t.bytes_per_value() > 200);
  CHECK(t.matches_model());
}

TEST_CASE("a dictionary is read once for many values", "[values][dictionary]") {
  Records t;
  t.write(0, 80);
  unsigned reads = 0;
  t.files.fail_when([&reads](sim::Operation operation, const std::string& path) {
    if (operation == sim::Operation::read && path.ends_with(".val")) ++reads;
    return std::optional<ErrorCode>();
  });
  for (std::uint64_t i = 60; i < 70; ++i) CHECK(t.read(i, {}) == t.model.at(t.key(i)));
  CHECK(reads == 11);
}

TEST_CASE("one corrupt copy of a dictionary is found and loses nothing", "[values][dictionary]") {
  for (const bool is_first : {true, false}) {
    Records t;
    t.write(0, 80);
    const std::string path = t.paths().at(0);
    t.files.flip(path, (is_first ? t.copies(path).first : t.copies(path).second) + 20);
    while (!t.db->scrub(5000).round_complete) {
    }
    const auto damage = t.upkeep().assess(t.upkeep().health().damaged.at(0).number);
    REQUIRE(damage);
    CHECK_FALSE(damage->lost);
    REQUIRE(t.upkeep().quarantine(*damage, false));
    CHECK(t.matches_model());
    CHECK(t.db->verify()->damage.empty());
  }
}

TEST_CASE("repair uses whichever copy of a dictionary is left", "[values][dictionary]") {
  Records t;
  t.write(0, 80);
  t.db.close();
  const std::string path = t.paths().at(0);
  const auto copies = t.copies(path);
  SECTION("a flipped first copy") { t.files.flip(path, copies.first + 1); }
  SECTION("a flipped header") { t.files.flip(path, 3); }
  SECTION("a truncated file") { t.files.truncate(path, copies.second); }
  SECTION("neither") {
    t.files.flip(path, copies.first + 20);
    t.files.flip(path, copies.second + 20);
    const std::size_t before = (copies.first - table_header_size) / (192 + chunk_overhead);
    t.model.erase(t.model.find(t.key(before)), t.model.end());
  }
  const auto report = repair(t.files, "db", {.tables = value_options().tables});
  REQUIRE((report && report->done));
  REQUIRE(t.db.open());
  CHECK(t.matches_model());
  CHECK(t.db->verify()->damage.empty());
}

TEST_CASE("dictionaries are encrypted", "[values][dictionary]") {
  const EncryptedTestDbs encrypted;
  Records t;
  t.write(0, 80);
  REQUIRE(t.db.reopen());
  CHECK(t.bytes_per_value() < 100);
  CHECK_FALSE(t.is_stored(t.common.substr(0, 16)));
  CHECK(t.matches_model());
}

TEST_CASE("a crash at any step of a change of dictionary loses no value",
          "[values][dictionary][crash]") {
  for (std::uint64_t step = 0;; ++step) {
    CAPTURE(step);
    Records t;
    t.write(0, 30);
    for (std::uint64_t i = 0; i < 15; ++i) t.put(i, t.common + t.noise(48));
    const std::uint64_t stop = t.files.changes() + step;
    t.files.stop_after_change(stop);
    static_cast<void>(t.db->compact_sync());
    t.db.lane.run_all();
    for (const sim::CrashPolicy& policy : sim::crash_policies()) {
      const auto crashed = t.files.after_crash(policy, step);
      TestDb db(*crashed, value_options());
      REQUIRE(db.open());
      REQUIRE((db.content(0) == t.model));
    }
    if (t.files.changes() > stop) continue;
    CHECK(t.paths().size() == 1);
    CHECK(t.bytes_per_value() < 150);
    break;
  }
}

}  // namespace
}  // namespace ouro::engine::value_dictionary_test
