// The definitions of tables in the metadata.
#include "cluster/state/tables.hpp"
#include "tests/cluster/strong_fixture.hpp"

#include <string>

namespace ouro::cluster::apply_tables_test {

using namespace testing;

SetTable set(const TableDefinition& table) {
  return {"b", table.name, table.epoch, encode_table(table)};
}

TableDefinition orders_in(const State& state) {
  return *state.tables.at("b")->by_name.at("orders");
}

State with_orders(std::uint32_t level = 5) {
  State state = founded_at(level, 3);
  BucketProperties properties = strong_properties(1);
  properties.type = BucketType::dynamodb;
  const TableDefinition orders{
      .name = "orders",
      .id = 1,
      .key = {{{"id"}}},
      .indexes = {{.name = "by_day", .id = 2, .key = {{{"day", KeyType::number}}}}},
      .ttl = TimeToLive{"until", 3},
      .tags = {{"team", "shop"}}};
  CHECK(refused(state, set(orders)).code == ErrorCode::not_found);
  create_strong_bucket(state, "b", properties);
  done(state, set(orders));
  return state;
}

TEST_CASE("tables survive a snapshot, and go with their bucket") {
  State state = with_orders();
  const Result<State> read = decode_state(encode_state(state));
  REQUIRE(read.has_value());
  CHECK(orders_in(*read) == orders_in(state));
  done(state, DropBucket{"b"});
  const ShardPlacement shard = state.strong.at("b").shards[0];
  done(state, ReportShard{"b", 0, shard.group, shard.wanted_at, true});
  CHECK(state.tables.empty());
}

TEST_CASE("a change of a table needs its present epoch, and keeps its keys") {
  State state = with_orders();
  TableDefinition table = orders_in(state);
  table.deletion_protection = true;
  done(state, set(table));
  CHECK(refused(state, set(table)).code == ErrorCode::stale_epoch);
  table = orders_in(state);
  SECTION("id") { table.id = 7; }
  SECTION("key") { table.key.attributes[0].name = "other"; }
  SECTION("index key") { table.indexes[0].key.attributes[0].type = KeyType::string; }
  SECTION("TTL") { table.ttl = {"other", 3}; }
  CHECK(refused(state, set(table)).code == ErrorCode::invalid_argument);
}

TEST_CASE("a table cannot become protected after a restore has locked it") {
  State state = with_orders();
  TableDefinition table = orders_in(state);
  table.deletion_protection = true;
  done(state, BeginRestore{1, "orders/", {"b"}});
  CHECK(refused(state, set(table)).code == ErrorCode::busy);
  done(state, EndRestore{1});
  done(state, set(table));
  for (const char* const prefix : {"", "ord", "orders/", "orders/a"})
    CHECK(refused(state, BeginRestore{2, prefix, {"b"}}).code == ErrorCode::denied);
  done(state, BeginRestore{2, "orders2/", {"b"}});
}

TEST_CASE("a table is removed only after its deletion has begun, which is final") {
  State state = with_orders();
  TableDefinition table = orders_in(state);
  refused(state, SetTable{"b", "orders", table.epoch});
  table.phase = TablePhase::deleting;
  table.epoch = done(state, set(table)).epoch;
  table.phase = TablePhase::active;
  refused(state, set(table));
  done(state, SetTable{"b", "orders", table.epoch});
  CHECK(state.tables.at("b")->by_name.empty());
  CHECK(state.tables.at("b")->epoch == state.epoch);
}

TEST_CASE("from level 8, the report of a trigger has dead letters, and ends with its table") {
  const RecordTrigger with_letters{{"c", "b/orders2/log", 3, 4, 5}};
  for (const std::uint32_t level : {7U, 8U}) {
    State state = with_orders(level);
    done(state, RecordTrigger{{"c", "b/orders/log", 3, 4}});
    if (level == 8) done(state, with_letters);
    CHECK((decode_state(encode_state(state))->triggers == state.triggers));
    TableDefinition table = orders_in(state);
    table.phase = TablePhase::deleting;
    done(state, SetTable{"b", "orders", done(state, set(table)).epoch});
    REQUIRE(state.triggers.size() == 1);
    CHECK(state.triggers[0].key == (level == 8 ? "b/orders2/log" : "b/orders/log"));
    done(state, DropBucket{"b"});
    const ShardPlacement shard = state.strong.at("b").shards[0];
    done(state, ReportShard{"b", 0, shard.group, shard.wanted_at, true});
    CHECK(state.triggers.empty() == (level == 8));
  }
}

TEST_CASE("a cluster at its limit of tables creates none, but changes those that it has") {
  State state = with_orders();
  TableSet full = *state.tables.at("b");
  TableDefinition table{.name = "first", .id = 5, .key = {{{"id"}}}};
  for (; full.by_name.size() < TableLimits::per_cluster;
       table.name = "table" + std::to_string(++table.id))
    full.by_name[table.name] = std::make_shared<const TableDefinition>(table);
  state.tables["b"] = std::make_shared<const TableSet>(full);
  CHECK(refused(state, set(table)).code == ErrorCode::quota_exceeded);
  table = orders_in(state);
  table.tags["more"] = "text";
  done(state, set(table));
}

KeySchema composite_key(std::size_t partition, std::size_t sort) {
  KeySchema key{.partition_count = partition};
  while (key.attributes.size() < partition + sort)
    key.attributes.push_back({std::to_string(key.attributes.size())});
  return key;
}

TEST_CASE("only a global index has composite keys, of up to four attributes and from level 8") {
  const TableDefinition orders = orders_in(with_orders());
  for (std::size_t partition = 1; partition <= 5; ++partition) {
    for (std::size_t sort = 0; sort <= 5; ++sort) {
      CAPTURE(partition, sort);
      const bool simple = partition == 1 && sort <= 1;
      TableDefinition table = orders;
      table.indexes[0].key = composite_key(partition, sort);
      const Result<TableDefinition> decoded = decode_table(encode_table(table));
      REQUIRE(decoded.has_value() == (partition <= 4 && sort <= 4));
      if (!decoded) continue;
      CHECK(*decoded == table);
      table.key = table.indexes[0].key;
      CHECK(check_table(table).has_value() == simple);
      table.key = composite_key(1, 1);
      table.indexes[0].local = true;
      CHECK(check_table(table).has_value() == (simple && sort == 1));
    }
  }
}

TEST_CASE("a damaged table definition is rejected, or is another canonical one") {
  TableDefinition orders = orders_in(with_orders());
  orders.indexes.push_back({.name = "composite", .id = 4, .key = composite_key(2, 2)});
  const std::string bytes = encode_table(orders);
  for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
    CHECK(decode_table(bytes.substr(0, bit / 8)).has_error());
    std::string flipped = bytes;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    if (const auto table = decode_table(flipped)) CHECK(encode_table(*table) == flipped);
  }
}

SetTable with_stream(const State& state, std::uint64_t id) {
  TableDefinition table = orders_in(state);
  table.stream = TableStream{id};
  return set(table);
}

TEST_CASE("a forced recovery ends a stream and begins another, and a snapshot keeps both") {
  State state = with_orders(6);
  done(state, with_stream(state, 10));
  const StrongBucket shards = state.strong.at("b");
  done(state, RecoverShards{"b", shards.era, {{0, shards.shards[0].wanted[0]}}});
  const Result<State> decoded = decode_state(encode_state(state));
  REQUIRE(decoded.has_value());
  const State& read = *decoded;
  const SharedTable ended = find_stream(read.tables.at("b").get(), 10);
  REQUIRE(ended);
  CHECK(has_expired(*ended->stream, ended->stream->ended_ms + 86'400'001));
  CHECK(!has_expired(*ended->stream, ended->stream->ended_ms + 86'400'000));
  CHECK(orders_in(read).stream.value().created_ms > ended->stream->created_ms);
  CHECK(orders_in(read).stream.value().era > ended->stream->era);
}

TEST_CASE("the oldest ended stream makes room for the next") {
  State state = with_orders(6);
  for (const std::uint64_t id : {10U, 11U, 12U}) done(state, with_stream(state, id));
  TableSet full = *state.tables.at("b");
  const SharedTable filler = full.ended_streams.back();
  full.ended_streams.resize(TableLimits::ended_streams, filler);
  state.tables["b"] = std::make_shared<const TableSet>(full);
  done(state, with_stream(state, 13));
  CHECK(!find_stream(state.tables.at("b").get(), 10));
  CHECK(find_stream(state.tables.at("b").get(), 12));
}

}  // namespace ouro::cluster::apply_tables_test
