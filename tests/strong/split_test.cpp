// Splits of shards on the real state machine.
#include "strong/model/encoding.hpp"
#include "tests/strong/growing_bucket.hpp"
#include "tests/strong/old_rows.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::strong::split_test {

using namespace fake;
using namespace fake::growth;
using namespace std::chrono_literals;
using Kind = IntakeCall::Kind;

TEST_CASE("a layout orders shards by token and infers earlier splits", "[split]") {
  KeyLayout layout{"b", "", 7, 2};
  layout.learn(0);
  layout.learn(256);
  CHECK(layout.splits.empty());
  layout.learn(6);
  CHECK(layout.all() == std::vector<std::uint32_t>{0, 2, 6, 1});
  CHECK(layout.depth_of(0) == 2);
  CHECK(layout.depth_of(2) == 3);
  for (const std::uint32_t shard : layout.all())
    CHECK(layout.shard_of_token(cluster::first_token_of(shard, 2)) == shard);
  for (std::uint32_t child = 128; child < 256; ++child) layout.learn(child);
  CHECK(layout.all().size() == 256);
  CHECK(layout.shard_of_token(~ring::Token{0}) == 255);
}

TEST_CASE("a moved key keeps its ETag, and later ETags are higher", "[split]") {
  Growing bucket;
  bucket.fill();
  const Revision etag = bucket.put(bucket.key(1), "a");
  bucket.grow();
  bucket.finish();
  CHECK(bucket.count(1, RowKind::key) == 4);
  CHECK(bucket.get(bucket.key(1)).etag == etag);
  CHECK(bucket.put(bucket.key(1), "b") > etag);
}

TEST_CASE("writes during the copy reach the child, in several batches", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(1, 0), "old");
  bucket.run(expiring_put(bucket.key(1, 1), 100));
  bucket.grow_until(Kind::copy);
  Txn txn = txn_of({put_op(bucket.key(1, 0), "new"), remove_op(bucket.key(1, 1))});
  for (unsigned index = 2; index < 7; ++index)
    txn.then.push_back(put_op(bucket.key(1, index), std::string(200'000, 'x')));
  REQUIRE(state_of(bucket.start(txn)) == "ok");
  bucket.finish();
  CHECK(bucket.read(bucket.key(1, 0)) == "new");
  CHECK(bucket.read(bucket.key(1, 1)) == "absent");
  CHECK(bucket.count(1, RowKind::key) == 6);
  CHECK(bucket.count(1, RowKind::expiry) == 0);
}

TEST_CASE("between cutover and activation no shard serves a moved key", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(0), "stays");
  bucket.put(bucket.key(1), "moves");
  bucket.grow_until(Kind::last);
  CHECK(got<Failure>(bucket.start(txn_of({get_op(bucket.key(1))}))).moved == 1);
  CHECK(bucket.read(bucket.key(1)) == "no_leader");
  CHECK(bucket.read(bucket.key(0)) == "stays");
  CHECK(bucket.count(0, RowKind::key) == 2);
  CHECK(bucket.page(0) == std::vector{bucket.key(0)});
  const PrepareCall ranged{{1, 1, 1, 1}, {.ranges = {NamedRange()}}};
  CHECK(got<ShardRead>(bucket.start(0, ranged)).ranged.size() == 1);
}

TEST_CASE("a late batch changes nothing in the child", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(1), "old");
  bucket.grow_until(Kind::copy);
  const auto late = last_sent<IntakeCall>(bucket);
  bucket.put(bucket.key(1), "new");
  bucket.delay(Kind::last);
  bucket.settle();
  CHECK(state_of(bucket.start(1, late)) == "no_leader");
  bucket.finish();
  CHECK(got<IntakeResult>(bucket.start(1, late)).active);
  CHECK(bucket.read(bucket.key(1)) == "new");
}

/// A committed transaction that writes "b" to `held` stays prepared in shard 1 of 2.
void grow_while_prepared(Growing& bucket, const std::string& held) {
  bucket.delays = requests_to<ResolveCall>(1);
  REQUIRE(state_of(bucket.start(txn_of({put_op(bucket.key(2, 0, 4), "a"), put_op(held, "b")}))) ==
          "ok");
  bucket.grow();
}

TEST_CASE("a prepared transaction delays the cutover, and the gate opens meanwhile", "[split]") {
  Growing bucket(2);
  const std::string held = bucket.key(3, 0, 4), other = bucket.key(3, 1, 4);
  grow_while_prepared(bucket, held);
  bucket.advance(100ms);
  CHECK(bucket.read(other) == "no_leader");
  CHECK(bucket.read(bucket.key(1, 0, 4)) == "absent");
  bucket.advance(300ms);
  CHECK(bucket.read(other) == "absent");
  CHECK(bucket.phase(1) == SplitPhase::copy);
  bucket.finish();
  CHECK(bucket.read(held) == "b");
  CHECK(bucket.quiescent());
}

TEST_CASE("the gate refuses those that wait for a moving key, so that they retry", "[split]") {
  Growing bucket;
  bucket.start(0, HoldCall{.reads = {.keys = {{bucket.key(1)}}}, .lifetime_ms = 250});
  const Txn add = txn_of({add_op(bucket.key(1), 1)});
  const ReadSet reads{.keys = {{bucket.key(1), true}}};
  const std::vector waiters{bucket.start(add), bucket.start(0, PrepareCall{{1, 1, 1, 1}, reads}),
                            bucket.start(0, HoldCall{.reads = reads, .lifetime_ms = 1000})};
  for (const Awaited& waiter : waiters) REQUIRE(state_of(waiter) == "waiting");
  bucket.grow();
  bucket.advance(100ms);
  for (const Awaited& waiter : waiters) CHECK(state_of(waiter) == "no_leader");
  bucket.finish();
  CHECK(bytes_of(got<TxnResult>(bucket.run(add)).results.at(0)) == "1");
}

TEST_CASE("the gate lengthens until overlapping holds end within it", "[split]") {
  Growing bucket;
  const HoldCall slow{.reads = {.keys = {{bucket.key(1)}}}, .lifetime_ms = 1000};
  bucket.grow();
  for (int step = 0; bucket.layout().splits.empty(); ++step) {
    REQUIRE(step < 300);
    bucket.start(0, slow);
    bucket.advance(100ms);
  }
  bucket.finish();
}

TEST_CASE("a stuck transaction closes the gate once, and the split is reported", "[split]") {
  Growing bucket(2);
  const std::string held = bucket.key(3, 0, 4), other = bucket.key(3, 1, 4);
  grow_while_prepared(bucket, held);
  bucket.advance(1s);
  CHECK(!bucket.leader(1).machine()->is_split_stalled());
  for (int step = 0; step < 240; ++step) {
    REQUIRE(bucket.read(other) == "absent");
    bucket.advance(250ms);
  }
  CHECK(!bucket.leader(0).machine()->is_split_stalled());
  CHECK(bucket.leader(1).machine()->is_split_stalled());
  bucket.finish();
  CHECK(!bucket.leader(1).machine()->is_split_stalled());
}

TEST_CASE("a child with a full disk delays the split and no client", "[split]") {
  Growing bucket;
  bucket.grow();
  bucket.faults(1).writable = Error{ErrorCode::no_space, "full"};
  bucket.advance(2s);
  CHECK(bucket.leader(0).machine()->split_stage() == SplitStage::child);
  CHECK(state_of(bucket.start(txn_of({put_op(bucket.key(1), "v")}))) == "ok");
  bucket.faults(1).writable = {};
  bucket.finish();
  CHECK(bucket.read(bucket.key(1)) == "v");
}

TEST_CASE("writers are throttled while the queue is long and the child responds", "[split]") {
  Growing bucket;
  bucket.grow_until(Kind::copy);
  const std::string large(300'000, 'x');
  for (unsigned index = 0; index < 4; ++index) bucket.put(bucket.key(1, index), large);
  bucket.delays = [&bucket](const FakeBucket::Sent& sent) {
    return sent.shard == 1 && bucket.count(1, RowKind::key) > 0;
  };
  bucket.settle();
  const auto write = [&](unsigned shard) {
    return state_of(bucket.start(txn_of({put_op(bucket.key(shard), large)})));
  };
  CHECK(write(1) == "ok");
  CHECK(write(1) == "no_leader");
  CHECK(write(0) == "ok");
  CHECK(bucket.read(bucket.key(1, 9)) == "absent");
  bucket.advance(350ms);
  CHECK(write(1) == "ok");
  bucket.finish();
}

TEST_CASE("a copy starts again if too much is queued for an unavailable child", "[split]") {
  Growing bucket;
  bucket.properties.watch = false;
  bucket.put(bucket.key(1, 0), "deleted later");
  bucket.grow();
  bucket.delays = [&bucket](const FakeBucket::Sent& sent) {
    return sent.shard == 1 && bucket.count(1, RowKind::key) > 0;
  };
  bucket.advance(100ms);
  bucket.run(txn_of({remove_op(bucket.key(1, 0))}));
  const Txn large = txn_of({put_op(bucket.key(1, 1), std::string(strong_value_size_max, 'x'))});
  for (int count = 0; count < 256; ++count) {
    bucket.start(large);
    if (count % 16 == 0) bucket.tick();  // frees the finished requests
  }
  REQUIRE(bucket.count(0, RowKind::queue) == 257);
  bucket.advance(5s);
  CHECK(bucket.count(0, RowKind::queue) == 0);
  bucket.finish();
  CHECK(bucket.read(bucket.key(1, 0)) == "absent");
  CHECK(bucket.count(1, RowKind::key) == 1);
}

TEST_CASE("a request carries its splits, and no truncated one is accepted", "[split]") {
  KeyLayout layout;
  layout.learn(200);
  const SharedBytes bytes =
      encode_shard_request(IntakeCall{.changes = {delete_row("kx")}}, layout.splits);
  Splits splits;
  CHECK(decode_shard_request(bytes, splits).has_value());
  CHECK(splits == layout.splits);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK(!decode_shard_request(bytes.part(0, size)));
}

TEST_CASE("a receipt is found after its keys were divided", "[split]") {
  Growing bucket;
  Txn txn = txn_of({add_op(bucket.key(3, 0, 4), 1), add_op(bucket.key(1, 1, 4), 1)});
  txn.idempotency_key = "once";
  bucket.run(txn);
  for (int doubling = 0; doubling < 2; ++doubling) {
    bucket.grow();
    bucket.finish();
    CHECK(bytes_of(got<TxnResult>(bucket.run(txn)).results.at(0)) == "1");
  }
  bucket.skip(61min);
  bucket.advance(1s);
  for (unsigned shard = 0; shard < 4; ++shard) CHECK(bucket.count(shard, RowKind::receipt) == 0);
}

TEST_CASE("a receipt moves with its lowest token, and one without a token is copied", "[split]") {
  Growing bucket;
  std::vector<Txn> sent;
  const auto send = [&](const std::vector<unsigned>& shards, std::vector<Operation> more = {}) {
    Txn& txn = sent.emplace_back(txn_of(std::move(more)));
    for (const unsigned shard : shards)
      txn.then.push_back(add_op(bucket.key(shard, static_cast<unsigned>(sent.size()), 4), 1));
    txn.idempotency_key = "once";
    REQUIRE(state_of(bucket.run(txn)) == "ok");
  };
  const auto counts = [&](RowKind kind) {
    return std::vector{bucket.count(0, kind), bucket.count(1, kind), bucket.count(2, kind),
                       bucket.count(3, kind)};
  };
  Operation ranged = get_op("");
  ranged.range = TxnRange{"none"};

  // By token, the order of the shards is 0, 2, 1, 3.
  send({3});
  restart_with(bucket, 0, untag_receipts);
  send({3});
  send({1, 2, 3});
  send({3}, {ranged});
  bucket.grow_until(Kind::copy);
  send({3, 1});
  send({2});
  bucket.finish();
  bucket.grow();
  bucket.finish();
  for (const Txn& txn : sent)
    CHECK(bytes_of(got<TxnResult>(bucket.run(txn)).results.back()) == "1");
  CHECK(counts(RowKind::receipt) == std::vector<std::size_t>{2, 2, 3, 2});
  CHECK(counts(RowKind::retention) == counts(RowKind::receipt));
  bucket.skip(61min);
  bucket.advance(1s);
  CHECK(counts(RowKind::receipt) == std::vector<std::size_t>(4));
}

TEST_CASE("a moved key expires on time, however long its child has waited", "[split]") {
  for (const bool steady : {true, false}) {
    Growing bucket;
    bucket.skip(1h);
    bucket.around.wall_steady = steady;
    bucket.run(expiring_put(bucket.key(1), 20));
    bucket.grow_until(Kind::copy);
    bucket.advance(10s);
    bucket.finish();
    bucket.change_leader(1);
    bucket.advance(9s);
    CHECK(bucket.read(bucket.key(1)) == "v");
    bucket.advance(1500ms);
    CHECK(bucket.count(1, RowKind::key) == 0);
    CHECK(bucket.count(0, RowKind::expiry) + bucket.count(1, RowKind::expiry) == 0);
  }
}

TEST_CASE("a key that expires during the handover is deleted by the child only", "[split]") {
  Growing bucket;
  bucket.run(expiring_put(bucket.key(1), 1));
  bucket.grow_until(Kind::last);
  bucket.advance(2s);
  bucket.finish();
  CHECK(bucket.read(bucket.key(1)) == "absent");
  CHECK(bucket.count(0, RowKind::events) == 2);  // the put and the marker
  CHECK(bucket.count(1, RowKind::events) == 1);
}

TEST_CASE("leases and fences apply to moved keys", "[split]") {
  Growing bucket;
  const Revision kept = attach(bucket, bucket.key(1, 0)), ended = attach(bucket, bucket.key(1, 1));
  Txn fenced = txn_of({put_op(bucket.key(1, 2), "v")});
  fenced.fence = Fence{"job", got<LockGrant>(bucket.start(0, AcquireCall{"job", kept})).token};
  // A reader keeps the gate closed while the lease ends, so its key is queued for the parent.
  bucket.start(0, HoldCall{.reads = {.keys = {{bucket.key(1, 3)}}}, .lifetime_ms = 200});
  bucket.grow();
  bucket.advance(100ms);
  bucket.start(0, LeaseCall{LeaseCall::Action::revoke, ended});
  REQUIRE(bucket.count(0, RowKind::key) == 2);
  bucket.finish();
  CHECK(bucket.count(1, RowKind::key) == 1);
  CHECK(bucket.read(bucket.key(1, 0)) == "leased");
  CHECK(state_of(bucket.run(fenced)) == "ok");
  bucket.start(0, LeaseCall{LeaseCall::Action::revoke, kept});
  CHECK(state_of(bucket.run(fenced)) == "fenced");
  CHECK(bucket.read(bucket.key(1, 0)) == "absent");
  CHECK(bucket.count(0, RowKind::lease) == 0);
}

TEST_CASE("a pin shows the keys that its shard owned when it was taken", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(0, 0), "v");
  bucket.put(bucket.key(1, 1), "v");
  const UniqueId before = got<Cut>(bucket.start(0, CutCall{{}, {0}})).pins.at(0);
  bucket.grow_until(Kind::last);
  CHECK(got<Failure>(bucket.start(0, CutCall{{}, {0}})).moved == 1);
  const UniqueId during = got<Cut>(bucket.start(0, CutCall{{}, {0}})).pins.at(0);
  bucket.finish();
  CHECK(bucket.page(0, before) == std::vector{bucket.key(0, 0), bucket.key(1, 1)});
  CHECK(bucket.page(0, during) == std::vector{bucket.key(0, 0)});
}

TEST_CASE("a poll gets the marker whatever its prefix, and the child's events follow", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(1), "before");
  bucket.grow();
  bucket.finish();
  const Revision etag = bucket.put(bucket.key(1), "after");
  for (const std::string prefix : {"", "other"}) {
    const auto parent = got<Events>(bucket.start(0, PollCall{FeedPosition(), prefix, 0, true}));
    REQUIRE(parent.groups.size() == (prefix.empty() ? 2 : 1));
    CHECK(parent.groups.back().events.at(0).is_marker());
    CHECK(parent.groups.back().events.at(0).etag == 1);
  }
  const auto child = got<Events>(bucket.start(1, PollCall{FeedPosition()}));
  REQUIRE(child.groups.size() == 1);
  CHECK(child.groups[0].events.at(0).etag == etag);
}

}  // namespace ouro::strong::split_test
