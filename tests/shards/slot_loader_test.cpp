// Which chunks of a snapshot stream are bulk-loaded.
#include "strong/host/slot_loader.hpp"

#include "tests/engine/db_fixture.hpp"

#include <optional>
#include <string>

namespace ouro::strong::slot_loader_test {
namespace {

constexpr ShardId shard{1, 0};

std::string change(const std::string& key, std::optional<std::string_view> value) {
  std::string command = empty_rows_command();
  append_row_change(command, key, value);
  return command;
}

TEST_CASE("the rows of a snapshot are installed before anything that must be committed") {
  for (const std::string& next :
       {empty_rows_command(), change("a", "3"), change("c", std::nullopt)}) {
    sim::FileSystem files;
    engine::TestDb db(files);
    REQUIRE(db.open());
    SlotLoader loader(*db, shard, 1);
    CHECK(*loader.take(change("a", "1")));
    CHECK(*loader.take(change("b", "2")));
    CHECK_FALSE(*loader.take(next));
    const std::string prefix = slot_prefix(shard, 1);
    CHECK(db.content(shard_rows_table) ==
          engine::Content{{prefix + "a", "1"}, {prefix + "b", "2"}});
    CHECK(db->stats().commits == 0);
  }
}

TEST_CASE("a slot with old deletion markers is not bulk-loaded") {
  sim::FileSystem files;
  engine::TestDb db(files);
  REQUIRE(db.open());
  REQUIRE(db.remove(shard_rows_table, slot_prefix(shard, 1) + "z"));
  CHECK_FALSE(*SlotLoader(*db, shard, 1).take(change("a", "1")));
}

}  // namespace
}  // namespace ouro::strong::slot_loader_test
