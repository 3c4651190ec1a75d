#include "kv/hints/hint_receiver.hpp"

#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/kv/transfer_steps.hpp"

namespace ouro::kv::hint_receiver_test {
namespace {

HintRow row_for(NodeId target, const SentFrame& sent) {
  Hint hint;
  hint.target = target;
  hint.data_key = sent.data_key;
  hint.n = arc1.n;
  hint.dot = sent.frame.names[0];
  hint.frame = sent.frame;
  return {hint_key(hint), joined(encode_hint(hint))};
}

/// What hands hints to the store of b, as fast as the governor allows.
struct Taking {
  explicit Taking(Transfer& transfer, std::uint64_t bytes_per_second = 0)
      : t(transfer), governor(loop.clock(), bytes_per_second) {
    t.b().fence.epoch = epoch;
  }

  Deliveries take(std::vector<HintRow> rows) {
    const Instant deadline = loop.clock().now() + std::chrono::seconds(5);
    return t.b().run(receiver.take({epoch, std::move(rows)}, deadline));
  }

  static constexpr Epoch epoch = 1;
  Transfer& t;
  Loop& loop = t.b().world().loop(0);
  const cluster::FixedMetadata metadata{t.view()};
  Homes homes{{{&loop, &t.b().home()}}, HomeMap(), 0};
  RateLimiter governor;
  Nursery nursery{loop.executor(), loop.clock()};
  HintArrivals arrivals;
  HintReceiver receiver{{source_b, metadata, loop, homes, governor, nursery, arrivals, t.b().db(),
                         t.b().reader().archive()}};
};

// Whoever keeps a hint throws damaged ones away. This one is sound, and may be a vote of its write.
TEST_CASE("a node whose own copy of a key is damaged does not call the hint for it damaged") {
  Transfer t;
  const SentFrame sent = t.a().put(0, "v");
  engine::Batch rot;
  rot.put(data_table, sent.data_key, std::string("rot"));
  REQUIRE(t.b().db().commit_sync(std::move(rot), engine::Durability::disk));

  Taking taking(t);
  const Status refused = taking.take({row_for(source_b, sent)}).front();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::io);
  const HintRow rotten{row_for(source_b, sent).key, SharedBytes(std::string("\2rotten"))};
  const Status damaged = taking.take({rotten}).front();
  REQUIRE_FALSE(damaged);
  CHECK(damaged.error().code == ErrorCode::corruption);
}

TEST_CASE("a hint that the governor was charged for is stored, however long it had to wait") {
  Transfer t;
  constexpr std::size_t size = 1 << 20;
  Taking taking(t, size / 10);
  const Instant begun = taking.loop.clock().now();
  for (unsigned key = 0; key < 3; ++key)
    CHECK(taking.take({row_for(source_b, t.a().put(key, std::string(size, 'v')))}).front());
  CHECK(taking.loop.clock().now() - begun >= std::chrono::seconds(20));
}

// All who kept something for a node bring it at once when that is back; only it can say how much it
// bears beside its clients.
TEST_CASE("a node takes what was kept for it as fast as its own governor allows", "[S-23]") {
  Transfer t;
  t.b().fence.epoch = 1;  // that of the view
  constexpr unsigned rounds = 10;
  const std::uint64_t bytes_per_second = 10 * Governor::item_cost;
  Taking taking(t, bytes_per_second);
  const Instant begun = taking.loop.clock().now();
  for (unsigned key = 0; key <= rounds; ++key)
    REQUIRE(taking.take({row_for(source_b, t.a().put(key, "v"))}).front());
  CHECK(taking.loop.clock().now() - begun >= std::chrono::seconds(1));
}

TEST_CASE("what has come another way is not taken again, whatever the governor says") {
  Transfer t;
  Taking taking(t, 1);  // a byte a second
  std::vector<HintRow> rows;
  for (unsigned key = 0; key < 3; ++key) {
    const SentFrame sent = t.a().put(key, "v");
    REQUIRE(t.b().run(t.b().home().writer().apply({arc1, sent.data_key, sent.frame})));
    rows.push_back(row_for(source_b, sent));
  }
  const std::uint64_t commits = t.b().db().stats().commits;
  for (const Status& taken : taking.take(rows)) CHECK(taken.error().code == ErrorCode::exists);
  CHECK(t.b().db().stats().commits == commits);
}

// Clients' writes wait behind each sync.
TEST_CASE("hints that come together reach the disk together, also several of one key") {
  Transfer t;
  Taking taking(t);
  std::vector<HintRow> rows;
  for (unsigned write = 0; write < 40; ++write)
    rows.push_back(row_for(source_b, t.a().put(write % 30, "v")));
  const std::uint64_t syncs = t.b().db().stats().log_syncs;
  for (const Status& taken : taking.take(rows)) CHECK(taken);
  CHECK(t.b().db().stats().log_syncs == syncs + 1);
  for (unsigned key = 0; key < 30; ++key) CHECK(t.b().values(key).size() == 1);
}

// Whoever kept them forgets them then.
TEST_CASE("hints that a node says to have taken survive a loss of power") {
  Transfer t;
  {
    Taking taking(t);
    std::vector<HintRow> rows;
    for (unsigned key = 0; key < 40; ++key) rows.push_back(row_for(source_b, t.a().put(key, "v")));
    for (const Status& taken : taking.take(rows)) REQUIRE(taken);
  }
  t.b().power_loss();
  t.b().start();
  for (unsigned key = 0; key < 40; ++key) CHECK(t.b().values(key).size() == 1);
}

HintRow merged_row(const std::vector<SentFrame>& writes,
                   std::vector<ArchivedRequest> evicted = {}) {
  std::optional<Hint> row;
  for (const SentFrame& sent : writes) {
    const HintRow one = row_for(source_b, sent);
    const Hint hint = mergeable(*decode_hint(one.key, one.value));
    row = row ? merge_hints(*row, hint).value() : hint;
  }
  row->evicted = std::move(evicted);
  return {hint_key(*row), joined(encode_hint(*row))};
}

TEST_CASE("a merged hint is skipped only by a node that has all its writes",
          "[T23][merged-hints]") {
  Transfer t;
  Taking taking(t);
  const std::vector writes{t.a().put(0, "a"), t.a().remove(0), t.a().put(0, "b")};
  REQUIRE(t.b().deliver(writes[GENERATE(0U, 2U)]));
  REQUIRE(taking.take({merged_row(writes)}).front());
  check_equal(t.a(), t.b());
  CHECK(taking.take({merged_row(writes)}).front().error().code == ErrorCode::exists);
}

TEST_CASE("the target archives the records that a merged hint has evicted", "[merged-hints]") {
  Transfer t;
  Taking taking(t);
  RequestArchive& archive = t.b().reader().archive();
  REQUIRE(archive.load(t.b().db(), 1 << 20));
  const SentFrame sent = t.a().put(0, "v");
  const ArchivedRequest record{{7, 8}, dot(n1, 1), 9, true};
  REQUIRE(taking.take({merged_row({sent}, {record})}).front());
  CHECK(archive.find(sent.data_key, 7) == record);
  RequestArchive stored;
  REQUIRE(stored.load(t.b().db(), 1 << 20));
  CHECK(stored.find(sent.data_key, 7) == record);
}

}  // namespace
}  // namespace ouro::kv::hint_receiver_test
