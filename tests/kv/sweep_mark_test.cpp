// The stored mark of swept generations.
#include "kv/storage/sweep_mark.hpp"

#include "kv/storage/tables.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <utility>

namespace ouro::kv::sweep_mark_test {
namespace {

TEST_CASE("the sweep mark is durable, and damage never raises it") {
  Transfer t;
  TransferHost& host = t.a();
  CHECK(*swept_up_to(host.db()) == 1);
  REQUIRE(host.run(record_swept(host.db(), 300)));
  host.power_loss();
  host.start();
  CHECK(*swept_up_to(host.db()) == 300);

  SECTION("a malformed row causes another sweep") {
    engine::Batch batch;
    batch.put(clocks_table, "g", std::string("\x07\x07"));
    const auto committed = host.db().commit_sync(std::move(batch), engine::Durability::disk);
    REQUIRE(committed);
    CHECK(*swept_up_to(host.db()) == 1);
  }
  SECTION("an unreadable row is an error") {
    REQUIRE(host.run(record_swept(host.db(), 301)));  // into a file that is not cached
    REQUIRE(host.db().compact_sync());
    sim::FileSystem& disk = host.machine().disk();
    disk.fail_when([](auto, const std::string&) { return ErrorCode::io; });
    CHECK_FALSE(swept_up_to(host.db()));
  }
}

}  // namespace
}  // namespace ouro::kv::sweep_mark_test
