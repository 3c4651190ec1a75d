// A database changes only its own directory, and no file that it did not create.
#include "engine/common/file_names.hpp"
#include "tests/engine/db_fixture.hpp"

#include <algorithm>

namespace ouro::engine::directory_test {
namespace {

Content files_of(sim::FileSystem& files, const std::string& directory) {
  Content found;
  const auto names = files.list(directory);
  REQUIRE(names);
  for (const std::string& name : *names) found[name] = files.bytes((directory + "/").append(name));
  return found;
}

/// Writes enough for several files of each kind. Returns what was acknowledged.
Content fill(TestDb& db, char byte) {
  enable_value_files(*db, 1);
  Content written;
  for (int i = 0; i < 300; ++i) {
    const std::string key = std::to_string(i), value(100, byte);
    if (!db.put(0, key, value)) break;
    written[key] = value;
    db.lane.run_all();
  }
  return written;
}

Options with_value_files(const std::string& directory) {
  Options options = small_options(directory);
  options.tables[0].split = split_after_eight;
  return options;
}

TEST_CASE("a database leaves a volume alone that is mounted over it", "[engine][directory]") {
  std::optional<EncryptedTestDbs> encryption;
  SECTION("plain") {}
  SECTION("encrypted") { encryption.emplace(); }
  sim::FileSystem files;
  TestDb other(files, with_value_files("other")), db(files, with_value_files("db"));
  REQUIRE(other.open());
  REQUIRE(fill(other, 'v').size() == 300);
  other.close();
  const Content volume = files_of(files, "other");
  REQUIRE(db.open());
  files.exchange_directories("db", "other");
  const Content written = fill(db, 'c');
  CHECK(written.size() == 300);
  CHECK(code_of(files.verify_pins()) == ErrorCode::denied);
  db.close();
  CHECK((files_of(files, "db") == volume));
  REQUIRE(other.open());
  CHECK(other.content(0) == written);
}

TEST_CASE("a file with the next number is neither overwritten nor removed", "[engine][directory]") {
  std::optional<EncryptedTestDbs> encryption;
  SECTION("plain") {}
  SECTION("encrypted") { encryption.emplace(); }
  constexpr std::uint64_t first = 3, end = 1000;
  for (const auto path_of : {table_path, value_path, log_path, manifest_path}) {
    CAPTURE(path_of("db", first));
    sim::FileSystem files;
    TestDb db(files, with_value_files("db"));
    REQUIRE(db.open());
    REQUIRE_FALSE(files.exists(path_of("db", first)));
    for (std::uint64_t number = first; number < end; ++number)
      REQUIRE(replace_file(files, path_of("db", number), "foreign"));
    CHECK_FALSE(fill(db, 'v').empty());
    db.close();
    const auto is_foreign = [](const auto& file) { return file.second == "foreign"; };
    CHECK(std::cmp_equal(std::ranges::count_if(files_of(files, "db"), is_foreign), end - first));
  }
}

TEST_CASE("recovery removes files with numbers that a crash forgot", "[engine][directory]") {
  sim::FileSystem files;
  TestDb db(files);
  REQUIRE(db.open());
  REQUIRE(db.put(0, "key", "value"));
  db.close();
  const std::vector<std::string> leftovers{table_path("db", 3), log_path("db", 4),
                                           manifest_path("db", 5), value_path("db", 6)};
  for (const std::string& path : leftovers) REQUIRE(files.create_new(path));
  REQUIRE(db.open());
  CHECK(db.get(0, "key") == "value");
  for (const std::string& path : leftovers) CHECK_FALSE(files.exists(path));
}

}  // namespace
}  // namespace ouro::engine::directory_test
