// A database with value files, and a model of its contents.
#pragma once

#include "base/coding.hpp"
#include "base/random.hpp"
#include "engine/maintenance.hpp"
#include "tests/engine/db_fixture.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::engine {

inline Options value_options() {
  Options options = small_options();
  options.memtable_bytes = options.table_file_bytes = options.wal_segment_bytes = 32 << 10;
  options.memory_bytes = 1 << 20;
  options.manifest_bytes = 1 << 20;
  options.level_ratio = Options().level_ratio;
  options.tables[0].split = [](std::string_view, std::string_view) {
    return std::optional(ValueSplit{"head:", 8});
  };
  return options;
}

struct ValueFixture {
  explicit ValueFixture(Options options = value_options(), bool dictionaries = true)
      : format(200, 100, dictionaries), db(files, std::move(options)) {
    REQUIRE(db.open());
    upkeep().manage({});
  }
  Maintenance& upkeep() { return maintenance(*db); }
  static std::string key(std::uint64_t number) { return "k" + std::to_string(100'000 + number); }

  std::string noise(std::size_t size) {
    std::string value;
    while (value.size() < size) put_fixed(value, random.next());
    return value;
  }
  void put(std::uint64_t number, const std::string& value) {
    REQUIRE(db.put(0, key(number), model[key(number)] = value));
    db.lane.run_all();
  }
  void flush() {
    REQUIRE(db->flush_sync());
    db.lane.run_all();
  }
  /// In scattered order, so that each value file spans all keys.
  void fill(std::uint64_t count, std::size_t size = 2000) {
    for (std::uint64_t i = 0; i < count; ++i) put(i * 7919 % count, noise(size));
    flush();
  }
  void reclaim_all(unsigned permille) {
    for (const std::uint64_t file : upkeep().table_files())
      REQUIRE(upkeep().reclaim(file, {permille, 0, random.next()}));
    db.lane.run_all();
  }
  std::vector<std::string> paths(std::string_view suffix = ".val") {
    std::vector<std::string> found;
    const auto names = files.list("db");
    for (const std::string& name : *names)
      if (name.ends_with(suffix)) found.push_back("db/" + name);
    return found;
  }
  /// Of the files on disk to the live values.
  double space_ratio() {
    std::size_t stored = 0, live = 0;
    for (const char* suffix : {".sst", ".val"})
      for (const std::string& path : paths(suffix)) stored += *files.file_size(path);
    for (const auto& [name, value] : model) live += value.size();
    return static_cast<double>(stored) / static_cast<double>(live);
  }
  /// Flips byte `offset` of a key's value, in every value file that has it.
  void corrupt(std::uint64_t number, std::size_t offset = 100) {
    for (const std::string& path : paths())
      if (const auto at = files.bytes(path).find(model.at(key(number)).substr(offset, 16));
          at != std::string::npos)
        files.flip(path, at);
  }
  void forbid_value_reads() {
    files.fail_when([](sim::Operation operation, const std::string& path) {
      return operation == sim::Operation::read && path.ends_with(".val")
                 ? std::optional(ErrorCode::io)
                 : std::nullopt;
    });
  }
  std::string read(std::uint64_t number, ByteSlice slice) {
    const auto found = db->get(0, key(number), {.body = slice});
    REQUIRE((found && *found));
    return std::string((*found)->view());
  }
  std::string head(std::uint64_t number) { return "head:" + model.at(key(number)).substr(0, 8); }
  bool matches_model() { return db.content(0) == model; }

  PartitionedTestTables format;
  sim::FileSystem files;
  TestDb db;
  SeededRandom random{1};
  Content model;
};

}  // namespace ouro::engine
