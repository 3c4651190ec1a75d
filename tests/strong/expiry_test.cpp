// The expiry of keys, and the two times of a shard, on the real state machine.
#include "strong/host/serving_clock.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/strong/old_rows.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::expiry_test {

using namespace fake;
using namespace std::chrono_literals;

void put_for(FakeBucket& bucket, const std::string& key, std::uint64_t ttl_seconds) {
  Txn txn = txn_of({put_op(key, "value")});
  txn.then[0].ttl_seconds = ttl_seconds;
  REQUIRE(state_of(bucket.start(txn)) == "ok");
}

/// Rounded to seconds; 0: it never expires.
std::uint64_t ttl_of(FakeBucket& bucket, const std::string& key) {
  const OperationResult result = got<TxnResult>(bucket.start(txn_of({get_op(key)}))).results.at(0);
  REQUIRE(result.existed);
  return (result.value.ttl_ms + 500) / 1000;
}

/// Like advance(), but with one tick a second.
void pass(FakeBucket& bucket, std::chrono::seconds time) {
  for (; time > 0s; --time) {
    bucket.skip(950ms);
    bucket.advance(50ms);
  }
}

TEST_CASE("a key expires by its own shard's time; add keeps the deadline and put replaces it") {
  FakeBucket bucket(2);
  const std::string kept = bucket.key_in(1), replaced = bucket.key_in(0);
  bucket.skip(1h);
  bucket.replace(1, {});  // its time is now an hour behind that of shard 0
  Txn txn = txn_of({put_op(kept, "1"), put_op(replaced, "1")});
  for (Operation& operation : txn.then) operation.ttl_seconds = 2;
  bucket.start(txn);
  bucket.advance(1900ms);
  bucket.start(txn_of({add_op(kept, 1), put_op(replaced, "2")}));
  CHECK(bucket.read(kept) == "2");
  bucket.advance(200ms);
  CHECK(bucket.read(kept) == "absent");
  CHECK(bucket.read(replaced) == "2");
  CHECK(bucket.count(0, RowKind::expiry) + bucket.count(1, RowKind::expiry) == 0);
}

TEST_CASE("an expiry waits for a transaction's hold and then checks the deadline again") {
  FakeBucket bucket(2);
  const std::string key = bucket.key_in(1);
  Txn expiring = txn_of({put_op(key, "old")});
  expiring.then[0].ttl_seconds = 1;
  bucket.start(expiring);
  bucket.delays = requests_to<ResolveCall>(1);
  bucket.start(txn_of({put_op(bucket.key_in(0), "new"), put_op(key, "new")}));
  bucket.advance(1500ms);
  CHECK(bucket.count(1, RowKind::key) == 1);
  bucket.delays = nullptr;
  bucket.advance(200ms);
  CHECK(bucket.read(key) == "new");
}

TEST_CASE("no request that arrives after a key's expiry sees it, even before the next tick") {
  FakeBucket bucket(2);
  put_for(bucket, bucket.key_in(1), 1);
  bucket.advance(1s);
  CHECK(bucket.read(bucket.key_in(1)) == "value");
  bucket.skip(2ms);
  SECTION("a read") { CHECK(bucket.read(bucket.key_in(1)) == "absent"); }
  SECTION("a page") { CHECK(got<Page>(bucket.start(1, PageCall{{}, 9, 999})).items.empty()); }
  SECTION("a transaction") {
    const Txn txn = txn_of({put_op(bucket.key_in(0), "1"), add_op(bucket.key_in(1), 1)});
    CHECK(!got<TxnResult>(bucket.start(txn)).results.at(1).existed);
  }
  SECTION("and not before it is logged") {
    bucket.faults(1).commits = false;
    CHECK(bucket.read(bucket.key_in(1)) == "waiting");
  }
}

TEST_CASE("within one boot, downtime counts for keys whatever the wall clock says") {
  FakeBucket bucket(1, false, {.wall_steady = false, .boot = 7});
  put_for(bucket, "short", 6);
  put_for(bucket, "long", 60);
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{6})).id;
  bucket.advance(1s);
  bucket.around.wall_error = 24h;
  bucket.restart(0, 11s);
  bucket.settle();
  CHECK(bucket.read("short") == "absent");
  CHECK(ttl_of(bucket, "long") == 48);
  CHECK(state_of(bucket.start(0, LeaseCall{LeaseCall::Action::renew, lease})) == "ok");
}

TEST_CASE("after a reboot an overdue key is unavailable until the wall clock is steady") {
  FakeBucket bucket(1, false, {.boot = 7});
  put_for(bucket, "short", 600);
  put_for(bucket, "long", 7200);
  bucket.around.wall_steady = false;
  bucket.around.boot = 8;
  bucket.restart(0, 1h);
  bucket.settle();
  CHECK(bucket.read("short") == "expiry_unconfirmed");
  CHECK(state_of(bucket.start(txn_of({put_op("short", "new")}))) == "expiry_unconfirmed");
  CHECK(state_of(bucket.start(0, PageCall{{}, 9, 999})) == "expiry_unconfirmed");
  CHECK(state_of(bucket.start(0, PageCall{{"l", "m"}, 9, 999})) == "ok");
  CHECK(state_of(bucket.start(0, CutCall{{}, {0}})) == "expiry_unconfirmed");
  CHECK(ttl_of(bucket, "long") == 3600);
  put_for(bucket, "new", 300);

  bucket.restart(0, 10s);  // the doubt is not forgotten
  pass(bucket, 110s);
  CHECK(bucket.read("short") == "expiry_unconfirmed");
  bucket.around.wall_steady = true;
  bucket.advance(100ms);
  CHECK(bucket.read("short") == "absent");
  CHECK(ttl_of(bucket, "long") == 3480);
  CHECK(ttl_of(bucket, "new") == 180);
}

TEST_CASE("only an overdue key makes a cut unavailable") {
  FakeBucket bucket(2);
  Txn txn = txn_of({put_op(bucket.key_in(1), "value")});
  if (GENERATE(true, false)) txn.idempotency_key = "once";
  REQUIRE(state_of(bucket.start(txn)) == "ok");
  restart_with(bucket, 1, merge_times);  // which puts the receipt into the expiry index
  const std::string key = bucket.key_in(1, 1);
  put_for(bucket, key, 1800);
  put_for(bucket, bucket.key_in(1, 2), 7200);
  bucket.around.wall_steady = false;
  bucket.restart(1, 10s);
  bucket.advance(200ms);
  const bool replaced = GENERATE(true, false);
  if (replaced) REQUIRE(state_of(bucket.start(txn_of({put_op(key, "lasting")}))) == "ok");
  bucket.around.wall_error = 1h;
  bucket.advance(100ms);
  const unsigned coordinator = GENERATE(0U, 1U);  // in rounds, and by holds
  CHECK(state_of(bucket.start(coordinator, CutCall{{}, {0, 1}})) ==
        (replaced ? "ok" : "expiry_unconfirmed"));
}

TEST_CASE("a gap of less than a second makes no key unavailable") {
  FakeBucket bucket(1);
  put_for(bucket, "key", 1);
  bucket.around.wall_steady = false;
  bucket.restart(0, 300ms);
  bucket.advance(900ms);
  CHECK(bucket.read("key") == "value");
  CHECK(state_of(bucket.start(0, CutCall{{}, {0}})) == "ok");
  bucket.advance(150ms);
  CHECK(bucket.read("key") == "absent");
}

TEST_CASE("a short error of the wall clock destroys no key") {
  for (const Duration error : {Duration(24h), Duration(-24h)}) {
    FakeBucket bucket(1, false, {.boot = 7});
    put_for(bucket, "key", 600);
    bucket.around.wall_error = error;
    bucket.around.wall_steady = false;
    pass(bucket, 30s);
    put_for(bucket, "other", 600);
    CHECK(ttl_of(bucket, "key") == 570);
    bucket.around.boot = 8;
    bucket.restart(0, 10s);
    pass(bucket, 60s);
    bucket.around.wall_error = {};
    pass(bucket, 120s);
    bucket.around.wall_steady = true;
    bucket.advance(100ms);
    // Only the downtime may be left out.
    CHECK(ttl_of(bucket, "key") >= 380);
    CHECK(ttl_of(bucket, "key") <= 390);
  }
}

TEST_CASE("a wall clock that was set back for good measures downtime again") {
  FakeBucket bucket(1);
  put_for(bucket, "key", 3600);
  bucket.around.wall_error = -24h;
  pass(bucket, 125s);
  bucket.restart(0, 475s);
  CHECK(ttl_of(bucket, "key") == 3000);
}

TEST_CASE("receipts and events outlast an outage") {
  FakeBucket bucket(1, true);
  Txn txn = txn_of({add_op("n", 1)});
  txn.idempotency_key = "once";
  bucket.start(txn);
  bucket.restart(0, 2h);
  bucket.advance(1s);
  CHECK(bytes_of(got<TxnResult>(bucket.start(txn)).results.at(0)) == "1");
  CHECK(bucket.count(0, RowKind::events) == 1);
  bucket.skip(1h);
  bucket.advance(1s);
  CHECK(bucket.leader(0).applied_rows().size() == 2);  // the state and the key
}

TEST_CASE("keys and leases that release 0.2.0 stored keep their deadlines") {
  FakeBucket bucket(1);
  put_for(bucket, "key", 100);
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{100})).id;
  pass(bucket, 10s);
  bucket.leader(0).machine()->checkpoint();
  bucket.settle();
  restart_with(bucket, 0, merge_times);
  pass(bucket, 10s);
  CHECK(ttl_of(bucket, "key") == 80);
  bucket.leader(0).machine()->checkpoint();
  bucket.settle();
  bucket.restart(0, 30s);
  CHECK(ttl_of(bucket, "key") == 50);
  const LeaseCall show{LeaseCall::Action::show, lease};
  CHECK(got<Lease>(bucket.start(0, show)).remaining_ms / 1000 == 80);
}

TEST_CASE("a receipt that release 0.2.0 stored is found, and deleted after an hour") {
  FakeBucket bucket(1);
  Txn txn = txn_of({add_op("n", 1)});
  txn.idempotency_key = "once";
  bucket.start(txn);
  restart_with(bucket, 0, merge_times);
  REQUIRE(bucket.count(0, RowKind::expiry) == 1);
  CHECK(bytes_of(got<TxnResult>(bucket.start(txn)).results.at(0)) == "1");
  bucket.skip(1h);
  bucket.advance(1s);
  CHECK(bucket.leader(0).applied_rows().size() == 2);  // the state and the key
}

TEST_CASE("an idle shard with a lease logs its time once a minute, and an election loses none") {
  FakeBucket bucket(1);
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{3600})).id;
  pass(bucket, 130s);
  const std::size_t before = bucket.leader(0).writes();
  pass(bucket, 600s);
  CHECK(bucket.leader(0).writes() - before == 10);
  bucket.change_leader(0);
  const LeaseCall show{LeaseCall::Action::show, lease};
  CHECK(got<Lease>(bucket.start(0, show)).remaining_ms / 1000 == 2870);
}

TEST_CASE("a lease expires although its shard restarts every two seconds") {
  FakeBucket bucket(1);
  bucket.start(0, GrantCall{20});
  for (int round = 0; round < 21; ++round) {
    bucket.advance(1900ms);
    bucket.restart(0, 100ms);
  }
  CHECK(bucket.count(0, RowKind::lease) == 0);
}

TEST_CASE("the TTL of an add applies if it creates the key, and a put can keep the expiry") {
  FakeBucket bucket(1);
  bucket.properties.ttl_seconds = 500;
  Txn adding = txn_of({add_op("n", 1)});
  adding.then[0].ttl_seconds = 60;
  Txn keeping = txn_of({put_op("n", "7"), put_op("absent", "1")});
  for (Operation& operation : keeping.then) operation.keep_ttl = true;
  bucket.start(adding);
  pass(bucket, 20s);
  bucket.start(adding);
  bucket.start(keeping);
  CHECK(bucket.read("n") == "7");
  CHECK(ttl_of(bucket, "n") == 40);
  CHECK(ttl_of(bucket, "absent") == 500);
  pass(bucket, 41s);
  CHECK(bytes_of(got<TxnResult>(bucket.start(adding)).results.at(0)) == "1");
  CHECK(ttl_of(bucket, "n") == 60);
}

TEST_CASE("serving time passes only while a leader and a majority are in contact") {
  const NodeId self{1}, peer{2};
  const std::vector<NodeId> voters{self, peer, NodeId(3)};
  for (const NodeId leader : {self, peer}) {
    Instant now{1h};
    ServingClock clock(now);
    const auto run = [&](Duration time, Duration tick, bool in_contact) {
      const Duration before = clock.served(now);
      for (const Instant until = now + time; now < until;) {
        now += tick;
        if (in_contact) clock.heard(peer, now);
        clock.tick(now, self, leader, voters);
      }
      return clock.served(now) - before;
    };
    CHECK(run(10s, 50ms, true) == 9950ms);
    CHECK(run(8s, 8s, true) == 250ms);  // the process was frozen
    CHECK(run(10s, 50ms, false) == 550ms);
  }
}

}  // namespace ouro::strong::expiry_test
