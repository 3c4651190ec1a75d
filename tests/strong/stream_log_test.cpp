// The streams of tables in a shard's change log.
#include "cluster/state/tables.hpp"
#include "tests/strong/history_bucket.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::strong::stream_log_test {

using namespace fake;
using namespace std::chrono_literals;
using cluster::StreamView;

constexpr std::uint64_t first_stream = 7;

struct StreamBucket : HistoryBucket {
  explicit StreamBucket(unsigned shards = 1, StreamView view = StreamView::new_and_old_images)
      : HistoryBucket(shards, false) {
    table.stream = cluster::TableStream{first_stream, view};
    publish();
    pass({});
  }

  void publish() {
    set.epoch = ++around.epoch;
    set.by_name[table.name] = std::make_shared<const cluster::TableDefinition>(table);
    around.tables = std::make_shared<const cluster::TableSet>(set);
  }
  /// Ends the stream, if there is one, and begins `next` unless that is 0.
  void switch_to(std::uint64_t next) {
    if (table.stream) set.ended_streams.push_back(set.by_name.at(table.name));
    table.stream.reset();
    if (next != 0) table.stream = cluster::TableStream{next, StreamView::new_and_old_images};
    publish();
  }
  /// Once there are two shards.
  [[nodiscard]] std::string item_in(unsigned shard) const {
    std::string name = "orders/";
    while (cluster::shard_at_depth(layout().token_of(name), layout().first_shards, 1) != shard)
      name += 'x';
    return name;
  }
  Awaited read_from(std::optional<StreamPosition> from, std::uint32_t limit = 100) {
    return start(0, StreamCall{first_stream, 0, from, limit});
  }
  StreamPage records(unsigned shard = 0, std::uint32_t depth = 0, std::uint64_t id = first_stream) {
    return got<StreamPage>(start(shard, StreamCall{id, depth, {}, 100}));
  }

  cluster::TableDefinition table{.name = "orders", .id = 1, .key = {{{"id"}}}};
  cluster::TableSet set;
};

/// "OLD>NEW " for each record.
std::string images_in(const StreamPage& page) {
  std::string text;
  for (const StreamRecord& record : page.records)
    text.append(record.old_value.view()).append(">").append(record.new_value.view()).append(" ");
  return text;
}

TEST_CASE("a stream has the changes of its table's items, and nothing else", "[history]") {
  const bool images = GENERATE(true, false);
  StreamBucket bucket(1, images ? StreamView::new_and_old_images : StreamView::keys_only);
  bucket.properties.watch = GENERATE(false, true);
  bucket.start(txn_of({put_op("!token", "t"), put_op("orders/a", "1"), put_op("orders2/a", "o")}));
  bucket.put("orders/a", "1");
  bucket.put("orders/a", "2");
  bucket.start(txn_of({remove_op("orders/a"), remove_op("orders/absent")}));
  bucket.put("orders/purged", "3");
  bucket.table.phase = cluster::TablePhase::deleting;
  bucket.switch_to(0);
  bucket.pass({});
  REQUIRE(bucket.read("orders/purged") == "absent");
  const StreamPage page = bucket.records();
  CHECK(images_in(page) == (images ? ">1 1>2 2> >3 " : "> > > > "));
  CHECK(page.next.position == page.spans.at(0).end.value());
  CHECK(bucket.count(0, RowKind::stream_index) == 4);
}

TEST_CASE("a page of a stream can end inside a transaction, by count or by size", "[history]") {
  StreamBucket bucket;
  const std::string large(600'000, 'x');
  bucket.start(
      txn_of({put_op("orders/a", "1"), put_op("orders/b", large), put_op("orders/c", large)}));
  StreamPage page = got<StreamPage>(bucket.read_from({}, 1));
  CHECK(images_in(page) == ">1 ");
  for (const char* key : {"orders/b", "orders/c"}) {
    page = got<StreamPage>(bucket.read_from(page.next));
    REQUIRE(page.records.size() == 1);
    CHECK(page.records[0].key == key);
  }
  CHECK(got<StreamPage>(bucket.read_from(page.next)).records.empty());
  CHECK(state_of(bucket.read_from(StreamPosition{99})) == "cursor_too_old");
}

TEST_CASE("a stream keeps its records for a day, whatever the bucket keeps", "[history]") {
  StreamBucket bucket;
  const bool longer = GENERATE(false, true);
  bucket.properties.watch = true;
  bucket.properties.history_seconds = longer ? 48 * 3600 : 0;
  bucket.start(txn_of({put_op("orders/a", "1"), put_op("other/a", "o")}));
  const StreamPosition idle = bucket.records().next;
  bucket.put("other/b", "o");
  bucket.pass(23h);
  CHECK(images_in(bucket.records()) == ">1 ");
  CHECK(bucket.count(0, RowKind::new_value) == (longer ? 3U : 1U));
  bucket.change_leader(0);
  bucket.pass(2h);
  CHECK(bucket.records().records.empty());
  CHECK(bucket.count(0, RowKind::new_value) == (longer ? 3U : 0U));
  CHECK(state_of(bucket.read_from(StreamPosition{1})) == "cursor_too_old");
  CHECK(state_of(bucket.read_from(idle)) == "ok");
  CHECK(bucket.status().bytes == bucket.stored_bytes());
  bucket.pass(24h);
  CHECK(bucket.stored_bytes() + bucket.count(0, RowKind::stream_index) == 0);
}

TEST_CASE("a stream that loses records to the size limit or to corruption says so", "[history]") {
  StreamBucket bucket;
  if (GENERATE(false, true))
    bucket.properties.history_mib = 1;
  else
    bucket.faults(0).corrupt = "xxxx";
  bucket.put("orders/a", std::string(strong_value_size_max, 'x'));
  bucket.start(txn_of({remove_op("orders/a")}));
  bucket.advance(3s);
  bucket.put("orders/b", "1");
  CHECK(state_of(bucket.read_from(StreamPosition{2})) == "cursor_too_old");
  CHECK(images_in(bucket.records()) == ">1 ");
  CHECK(bucket.status().is_short);
}

TEST_CASE("a split closes a span and opens two, which outlive its marker", "[history]") {
  StreamBucket bucket;
  bucket.put(bucket.item_in(1), "1");
  bucket.grow_until(IntakeCall::Kind::copy);
  bucket.put(bucket.item_in(1), "2");
  bucket.finish();
  bucket.put(bucket.item_in(1), "3");
  bucket.put(bucket.item_in(0), "4");
  CHECK(images_in(bucket.records(0, 0)) == ">1 1>2 ");
  CHECK(images_in(bucket.records(1, 1)) == "2>3 ");
  CHECK(images_in(bucket.records(0, 1)) == ">4 ");
  const StreamPosition finished = bucket.records(0, 0).next;
  bucket.pass(25h);
  bucket.change_leader(0);
  REQUIRE(bucket.count(0, RowKind::events) == 0);
  const StreamPage parent = got<StreamPage>(bucket.read_from(finished));
  CHECK(parent.spans.at(0).end.value() == parent.spans.at(1).first);
  CHECK(parent.spans[1].opened == bucket.records(1, 1).spans.at(0).opened);
  bucket.table.stream.reset();
  bucket.publish();  // without an ended stream
  bucket.pass({});
  CHECK(bucket.count(0, RowKind::stream) == 0);
}

TEST_CASE("a prepared write gets its image in a younger stream, whose end waits for it",
          "[history]") {
  StreamBucket bucket(2);
  bucket.switch_to(0);
  bucket.pass({});
  bucket.put(bucket.item_in(1), "1");
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.item_in(0), "2"), put_op(bucket.item_in(1), "2")}));
  bucket.switch_to(8);
  bucket.pass({});
  const Awaited latest = bucket.start(1, StreamCall{.stream = 8, .settled = true});
  bucket.switch_to(0);
  bucket.pass({});
  CHECK(state_of(latest) == "waiting");
  bucket.faults(1).cold = true;
  bucket.delays = nullptr;
  bucket.pass({});
  const StreamPage page = bucket.records(1, 1, 8);
  REQUIRE(images_in(page) == "1>2 ");
  CHECK(page.spans.at(0).end.has_value());
  CHECK(got<StreamPage>(latest).latest == page.records[0].at.position);
}

TEST_CASE("the first write after a forced recovery is in the successor of a stream", "[history]") {
  StreamBucket bucket;
  bucket.put("orders/a", "1");
  bucket.switch_to(8);
  bucket.recover({});
  bucket.put("orders/a", "2");
  CHECK(images_in(bucket.records()) == ">1 ");
  CHECK(images_in(bucket.records(0, 0, 8)) == "1>2 ");
}

TEST_CASE("expired items have their old images, in batches that fit an entry", "[history]") {
  StreamBucket bucket;
  bucket.table.ttl = {"until", 2};
  bucket.publish();
  bucket.advance(1s);
  const std::string item = R"({"text":")" + std::string(900'000, 'x') + R"(","until":)" +
                           std::to_string(bucket.wall() / 1'000'000) + "}";
  for (int index = 0; index < 20; ++index) bucket.put("orders/" + std::to_string(index), item);
  bucket.advance(3s);
  CHECK(bucket.count(0, RowKind::old_value) == 20);
  const StreamRecord record = got<StreamPage>(bucket.read_from(StreamPosition{21})).records.at(0);
  CHECK(record.cause == ChangeCause::expiry);
  CHECK(record.old_value.size() == item.size());
}

}  // namespace ouro::strong::stream_log_test
