// Tables on their shards: ids, deletion and the TTL.
#include "cluster/state/tables.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::tables_test {

using namespace fake;
using namespace std::chrono_literals;
using cluster::TableDefinition;

TableDefinition orders(std::uint64_t id, std::uint64_t ttl_index = 0) {
  TableDefinition table{.name = "orders", .id = id, .key = {{{"id"}}}};
  if (ttl_index != 0) table.ttl = {"until", ttl_index};
  return table;
}

struct TableBucket : FakeBucket {
  explicit TableBucket(unsigned shards, const TableDefinition& table = orders(1))
      : FakeBucket(shards) {
    declare({table});
    advance(500ms);
  }

  void declare(const std::vector<TableDefinition>& tables) {
    cluster::TableSet set{++around.epoch};
    for (const TableDefinition& table : tables)
      set.by_name[table.name] = std::make_shared<const TableDefinition>(table);
    around.tables = std::make_shared<const cluster::TableSet>(std::move(set));
  }
  [[nodiscard]] std::string item_in(unsigned shard) const {
    std::string key = "orders/";
    while (layout().shard_of(key) != shard) key += 'x';
    return key;
  }
  Awaited use(std::uint64_t table, std::vector<Operation> operations) {
    const Txn txn = txn_of(std::move(operations));
    return start(home_of(txn, layout()), TxnCall{.txn = txn, .tables = {table}});
  }
  void put(const std::string& key, const std::string& item) {
    REQUIRE(state_of(use(1, {put_op(key, item)})) == "ok");
  }
  void fill(const std::string& item) {
    for (int batch = 0; batch < 6; ++batch) {
      std::vector<Operation> puts(100, put_op("orders/", item));
      int number = 100 * batch;
      for (Operation& each : puts) each.key += std::to_string(number++);
      REQUIRE(state_of(use(1, puts)) == "ok");
    }
  }
  TableSurvey survey(unsigned shard) { return got<TableSurvey>(start(shard, TablesCall())); }
  std::string time_in(std::int64_t seconds) {
    return std::to_string(static_cast<std::int64_t>(leader(0).wall().latest / 1'000'000) + seconds);
  }
};

std::string until(const std::string& json) { return R"({"until":)" + json + "}"; }

TEST_CASE("every shard of a request refuses a table that it does not serve") {
  TableBucket bucket(2);
  const std::string first = bucket.item_in(0);
  const std::string second = bucket.item_in(1);
  CHECK(state_of(bucket.use(2, {put_op(first, "{}")})) == "no_table");
  CHECK(state_of(bucket.start(0, PageCall{.items_max = 1, .tables = {2}})) == "no_table");
  bucket.declare({});
  CHECK_FALSE(bucket.survey(1).of(1).ready);  // shard 0 has not noticed
  CHECK(state_of(bucket.use(1, {put_op(first, "{}"), put_op(second, "{}")})) == "no_table");
  CHECK(state_of(bucket.use(1, {get_op(first), get_op(second)})) == "no_table");
  CHECK(state_of(bucket.use(1, {get_op(first)})) == "ok");
  CHECK(bucket.read(first) == "absent");
}

TEST_CASE("a list fails if its table is deleted while it waits") {
  TableBucket bucket(1);
  bucket.put("orders/a", "{}");
  bucket.faults(0).confirms = false;
  const Awaited page = bucket.start(0, PageCall{.items_max = 1, .tables = {1}});
  bucket.declare({});
  bucket.advance(100ms);
  bucket.faults(0).confirms = true;
  bucket.settle();
  CHECK(state_of(page) == "no_table");
}

TEST_CASE("a leader with older metadata deletes nothing") {
  TableBucket bucket(1);
  bucket.put("orders/a", "{}");
  bucket.around.epoch = 0;
  bucket.declare({});
  bucket.change_leader(0);
  bucket.advance(1s);
  CHECK(bucket.read("orders/a") == "{}");
  CHECK(bucket.survey(0).of(1).ready);
}

TEST_CASE("a table's successor waits for the prepared writes of the old one, and is empty") {
  TableBucket bucket(2);
  bucket.delays = requests_to<ResolveCall>(1);
  REQUIRE(state_of(bucket.use(
              1, {put_op(bucket.item_in(0), "{}"), put_op(bucket.item_in(1), "{}")})) == "ok");
  bucket.declare({orders(2)});
  bucket.advance(2s);
  bucket.change_leader(1);
  bucket.advance(1s);
  CHECK(bucket.survey(0).of(2).ready);
  CHECK_FALSE(merge_surveys({bucket.survey(0), bucket.survey(1)}).of(2).ready);
  bucket.delays = nullptr;
  bucket.advance(5s);
  CHECK(merge_surveys({bucket.survey(0), bucket.survey(1)}).of(2).ready);
  CHECK_FALSE(merge_surveys({bucket.survey(0), TableSurvey()}).of(2).ready);
  CHECK(bucket.count(0, RowKind::key) + bucket.count(1, RowKind::key) == 0);
}

TEST_CASE("a deletion during a split and a change of leader leaves no row in either shard") {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    TableBucket bucket(1, orders(1, 9));
    bucket.fill(until(bucket.time_in(1000)));
    bucket.grow();
    for (std::uint64_t tick = 0; tick < 16; ++tick) {
      if (tick == seed) bucket.declare({orders(2, 10)});
      if (tick == seed + 2) bucket.change_leader(seed % 2, 1);
      bucket.tick();
      for (int step = 0; step < 8; ++step) bucket.step(&random);
    }
    REQUIRE(bucket.grown());
    bucket.advance(7s);  // the rows of a dropped index go after five seconds
    for (const unsigned shard : {0U, 1U}) {
      CHECK(bucket.count(shard, RowKind::key) + bucket.count(shard, RowKind::index) == 0);
      CHECK(bucket.survey(shard).of(2).ready);
    }
  }
}

TEST_CASE("only a number of seconds within the last five years expires an item") {
  TableBucket bucket(1);
  bucket.fill(until(bucket.time_in(-1)));
  bucket.put("orders/soon", until(bucket.time_in(5) + ".5"));
  const std::vector<std::string> kept{bucket.time_in(60),
                                      bucket.time_in(-160'000'000),
                                      bucket.time_in(-1) + "000",
                                      '"' + bucket.time_in(-1) + '"',
                                      '-' + bucket.time_in(-1),
                                      "0",
                                      "1e100"};
  for (const std::string& time : kept) bucket.put("orders/kept" + time, until(time));
  bucket.declare({orders(1, 9)});
  bucket.advance(3s);
  CHECK(bucket.count(0, RowKind::key) == kept.size() + 1);
  bucket.advance(5s);
  CHECK(bucket.read("orders/soon") == "absent");
  CHECK(bucket.count(0, RowKind::key) == kept.size());
  CHECK(bucket.count(0, RowKind::index) == 2);
}

TEST_CASE("nothing expires without a steady time, or once the TTL is off") {
  TableBucket bucket(1, orders(1, 9));
  bucket.put("orders/a", until(bucket.time_in(1)));
  SECTION("unsteady") { bucket.around.wall_steady = false; }
  SECTION("off") { bucket.declare({orders(1)}); }
  bucket.advance(4s);
  CHECK(bucket.count(0, RowKind::key) == 1);
}

TEST_CASE("an item whose time is extended while its expiry waits for the hold stays") {
  for (int ticks = 1; ticks < 24; ++ticks) {
    TableBucket bucket(2, orders(1, 9));
    const std::string later = until(bucket.time_in(60));
    bucket.put(bucket.item_in(1), until(bucket.time_in(-1)));
    bucket.delays = requests_to<ResolveCall>(1);
    bucket.use(1, {put_op(bucket.item_in(0), "{}"), put_op(bucket.item_in(1), later)});
    bucket.advance(ticks * 50ms);
    bucket.delays = nullptr;
    bucket.advance(2s);
    CHECK(bucket.read(bucket.item_in(1)) == later);
  }
}

}  // namespace ouro::strong::tables_test
