// Parallel prepares, cuts in three rounds, and logged pins.
#include "tests/strong/fake_bucket.hpp"
#include "tests/strong/growing_bucket.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <map>

namespace ouro::strong::rounds_test {

using namespace fake;
using namespace std::chrono_literals;
using Contents = std::map<std::string, std::string>;

struct Wide : growth::Growing {
  explicit Wide(unsigned shards) : Growing(shards) {}

  /// Adds 1 to, or reads, a key of each shard from `first` on.
  Txn on_all(bool writes = true, unsigned first = 0) const {
    Txn txn;
    for (unsigned shard = first; shard < layout().first_shards; ++shard)
      txn.then.push_back(writes ? add_op(key_in(shard), 1) : get_op(key_in(shard)));
    return txn;
  }
  Awaited cut(bool logged = false, KeyRange range = {}) {
    return start(0, CutCall{std::move(range), layout().all(), false, logged});
  }
  Awaited page_at(const Cut& pinned, unsigned shard, bool reverse = false) {
    return start(shard, PageCall{{}, 1000, 4 << 20, true, pinned.pins.at(shard), reverse});
  }
  Contents contents(const Cut& pinned, bool reverse = false) {
    Contents all;
    for (unsigned shard = 0; shard < pinned.pins.size(); ++shard)
      for (const Listed& item : got<Page>(page_at(pinned, shard, reverse)).items)
        CHECK(all.emplace(item.key, item.value.bytes.view()).second);
    return all;
  }
  template <class Request>
  std::ptrdiff_t sent() const {
    return std::ranges::count_if(
        history, [](const Sent& each) { return std::holds_alternative<Request>(each.request); });
  }
  void proceed() {
    delays = nullptr;
    settle();
  }
  /// Lets the first probe of a cut pass, and keeps its resume from `shard`.
  void delay_resume(unsigned shard) {
    delays = [shard](const Sent& each) {
      const auto* const resume = std::get_if<ResumeCall>(&each.request);
      return each.shard == shard && resume != nullptr && resume->pause.serial != 0;
    };
  }
};

TEST_CASE("a request asks all its shards before the second has responded", "[rounds]") {
  Wide bucket(64);
  Awaited request;
  SECTION("a write") {
    bucket.delays = requests_to<PrepareCall>(1);
    request = bucket.start(bucket.on_all());
    CHECK(bucket.sent<PrepareCall>() == 63);
  }
  SECTION("a read") {
    bucket.delays = requests_to<HoldCall>(1);
    request = bucket.start(bucket.on_all(false));
    CHECK(bucket.sent<HoldCall>() == 64);
  }
  SECTION("a cut") {
    bucket.delays = requests_to<PauseCall>(1);
    request = bucket.cut();
    CHECK(bucket.sent<PauseCall>() == 64);
    CHECK(bucket.sent<PinCall>() == 0);
  }
  bucket.proceed();
  CHECK(state_of(request) == "ok");
  CHECK(bucket.quiescent());
}

TEST_CASE("a refused attempt frees the higher shards, and its aborts spare the next one",
          "[rounds][new_attempt_id][abort_before_wait]") {
  Wide bucket(4);
  const Held held = got<Held>(bucket.start(1, HoldCall{{{{bucket.key_in(1)}}}, {}, 1000}));
  const Awaited write = bucket.start(bucket.on_all());
  CHECK(state_of(write) == "waiting");
  CHECK(bucket.read(bucket.key_in(2)) == "absent");
  const ResolveCall late = last_sent<ResolveCall>(bucket);
  bucket.delays = requests_to<PrepareCall>(3);
  bucket.start(1, ReleaseCall{held.hold});
  bucket.start(2, late);
  bucket.proceed();
  CHECK(state_of(write) == "ok");
  for (unsigned shard = 0; shard < 4; ++shard) CHECK(bucket.read(bucket.key_in(shard)) == "1");
}

TEST_CASE("a shard whose rows exceed its share of a round is asked again alone", "[rounds]") {
  Wide bucket(64);
  bucket.put(bucket.key_in(5), std::string(700'000, 'x'));
  Txn txn = bucket.on_all(false);
  SECTION("for a read") {}
  SECTION("for a write") { txn.then[0] = put_op(bucket.key_in(0), "v"); }
  CHECK(bytes_of(got<TxnResult>(bucket.start(txn)).results.at(5)).size() == 700'000);
  CHECK(bucket.sent<PrepareCall>() + bucket.sent<HoldCall>() > 64);
  CHECK(bucket.quiescent());
}

TEST_CASE("a receipt in a participant is replayed while another is down", "[rounds]") {
  Wide bucket(4);
  Txn txn = bucket.on_all(true, 1);
  txn.then.push_back(put_op(bucket.key_in(1, 1), "leased"));
  txn.then.back().lease = got<Lease>(bucket.start(0, GrantCall{600})).id;
  txn.idempotency_key = "once";
  REQUIRE(state_of(bucket.start(txn)) == "ok");
  bucket.delays = requests_to<PrepareCall>(2);
  CHECK(state_of(bucket.start(txn)) == "ok");
  bucket.proceed();
  CHECK(bucket.quiescent());
  CHECK(bucket.read(bucket.key_in(3)) == "1");
}

TEST_CASE("prepares that have lost their home block a key for one second in all", "[rounds]") {
  Wide bucket(2);
  const std::string hot = bucket.key_in(1);
  const Held held = got<Held>(bucket.start(1, HoldCall{{{{hot}}}, {}, 1000}));
  for (unsigned each = 0; each < 4; ++each)
    bucket.start(txn_of({add_op(bucket.key_in(0, each), 1), add_op(hot, 1)}));
  bucket.change_leader(0);
  bucket.start(1, ReleaseCall{held.hold});
  const Awaited write = bucket.start(txn_of({add_op(hot, 1)}));
  REQUIRE(state_of(write) == "waiting");
  bucket.advance(1500ms);
  REQUIRE(state_of(write) == "ok");
  CHECK(bucket.read(hot) == "5");  // the router has repeated the four
}

TEST_CASE("a request that runs out of time says so", "[rounds]") {
  Wide bucket(4);
  bucket.delays = [](const FakeBucket::Sent& sent) { return sent.shard == 2; };
  Awaited request;
  std::string code = "timeout";
  SECTION("a write") { request = bucket.start(bucket.on_all()); }
  SECTION("a read") { request = bucket.start(bucket.on_all(false)); }
  SECTION("a cut, which pauses no writer meanwhile") {
    code = "no_leader";
    request = bucket.cut();
    CHECK(state_of(bucket.start(txn_of({put_op(bucket.key_in(0), "v")}))) == "ok");
  }
  bucket.advance(5s);
  CHECK(state_of(request) == code);
  CHECK_FALSE(got<Failure>(request).indeterminate);
  CHECK(got<Failure>(request).detail.starts_with("the timeout expired before shard 2"));
}

TEST_CASE("a pause waits for earlier decisions", "[rounds][await_deliveries]") {
  Wide bucket(2);
  bucket.delays = requests_to<ResolveCall>(1);
  REQUIRE(state_of(bucket.start(bucket.on_all())) == "ok");
  SECTION("of its term") {}
  SECTION("of an earlier term") { bucket.change_leader(0); }
  const Awaited cut = bucket.cut();
  bucket.proceed();
  CHECK(bucket.contents(got<Cut>(cut)).size() == 2);
}

TEST_CASE("a pause waits for a write that is looking up its leases",
          "[rounds][await_lease_lookups]") {
  Wide bucket(2);
  growth::attach(bucket, bucket.key_in(1));
  bucket.delays = requests_to<EndedCall>(0);
  bucket.start(txn_of({put_op(bucket.key_in(1), "new")}));
  const Awaited cut = bucket.cut();
  bucket.proceed();
  CHECK(bucket.contents(got<Cut>(cut)).at(bucket.key_in(1)) == "new");
}

TEST_CASE("a pause defers only the writes of its range, and they precede the next cut",
          "[rounds][defer_decisions][defer_local_writes]") {
  Wide bucket(2);
  bucket.delays = requests_to<PinCall>(1);
  const Awaited first = bucket.cut(false, {"k", "l"}), second = bucket.cut(), third = bucket.cut();
  CHECK(state_of(bucket.start(bucket.on_all())) == "waiting");
  CHECK(state_of(bucket.start(txn_of({put_op(bucket.key_in(1, 1), "v")}))) == "waiting");
  CHECK(state_of(bucket.start(txn_of({remove_op("other")}))) == "ok");
  bucket.proceed();
  CHECK(bucket.contents(got<Cut>(first)).empty());
  CHECK(bucket.contents(got<Cut>(second)).size() == 3);
  CHECK(got<Cut>(second).pins != got<Cut>(third).pins);
  CHECK(bucket.sent<PauseCall>() == 4);
}

TEST_CASE("a cut is repeated if a pause has not lasted", "[rounds][resume_checks]") {
  Wide bucket(4);
  bucket.delays = requests_to<PinCall>(3);
  const Awaited cut = bucket.cut();
  bucket.change_leader(2);
  REQUIRE(state_of(bucket.start(bucket.on_all(true, 2))) == "ok");
  bucket.start(2, last_sent<PauseCall>(bucket));
  bucket.proceed();
  bucket.advance(100ms);
  CHECK(bucket.contents(got<Cut>(cut)).size() == 2);
}

TEST_CASE("a cut takes holds after three lapses", "[rounds]") {
  Wide bucket(2);
  bucket.put("a", "v");
  std::ptrdiff_t lapses = 0;
  bucket.delays = [&](const FakeBucket::Sent& each) {
    return requests_to<PinCall>(0)(each) && bucket.sent<PauseCall>() > 2 * lapses;
  };
  const Awaited cut = bucket.cut();
  while (lapses < 3) {
    REQUIRE(state_of(cut) == "waiting");
    bucket.change_leader(1);
    ++lapses;
    bucket.advance(400ms);
  }
  CHECK(bucket.sent<HoldCall>() == 2);
  CHECK(bucket.contents(got<Cut>(cut)) == Contents{{"a", "v"}});
}

TEST_CASE("a pause whose resume is lost lapses", "[rounds]") {
  Wide bucket(2);
  bucket.delay_resume(1);
  bucket.cut();
  const Awaited write = bucket.start(bucket.on_all(true, 1));
  CHECK(state_of(write) == "waiting");
  bucket.advance(1100ms);
  CHECK(state_of(write) == "ok");
}

TEST_CASE("an expiry behind an undecided transaction", "[rounds][yield_to_expiries]") {
  Wide bucket(4);
  const std::string key = bucket.key(5, 0, 8);  // in shard 1, until that splits
  bucket.start(growth::expiring_put(key, 1));
  bucket.delays = requests_to<PrepareCall>(2);
  bucket.start(txn_of({put_op(bucket.key_in(0), "v"), get_op(key), get_op(bucket.key_in(2))}));
  bucket.advance(1100ms);
  SECTION("precedes a later cut") {
    const Awaited cut = bucket.cut();
    bucket.proceed();
    bucket.advance(600ms);
    CHECK(bucket.contents(got<Cut>(cut)) == Contents{{bucket.key_in(0), "v"}});
  }
  SECTION("keeps waiting at the gate of a split") {
    bucket.grow();
    bucket.advance(200ms);
    CHECK(bucket.count(1, RowKind::key) == 1);
  }
}

TEST_CASE("a logged pin shows its cut after any write and a restart", "[rounds][image_first]") {
  Wide bucket(2);
  for (const char* const key : {"a", "b", "range/1", "range/2", "range/3", "z"})
    bucket.put(key, key);
  bucket.start(growth::expiring_put("expiring", 1));
  const Revision lease = growth::attach(bucket, "leased");
  const Cut cut = got<Cut>(bucket.cut(true));
  const Contents pinned = bucket.contents(cut);
  REQUIRE(pinned.size() == 8);
  const Operation clear{.kind = Operation::Kind::remove, .range = TxnRange{"range/"}};
  for (const char* const value : {"second", "third"}) {
    bucket.put("a", value);
    bucket.put(value, "new");
    REQUIRE(state_of(bucket.start(txn_of({remove_op("z"), clear}))) == "ok");
    bucket.start(0, LeaseCall{LeaseCall::Action::revoke, lease});
    bucket.advance(1100ms);
    for (const unsigned shard : {0U, 1U}) bucket.restart(shard, 1s);
    CHECK(bucket.contents(cut) == pinned);
    CHECK(bucket.contents(cut, true) == pinned);
  }
  CHECK(bucket.count(0, RowKind::key) + bucket.count(1, RowKind::key) == 4);
}

TEST_CASE("a logged pin omits a transaction that was prepared before it",
          "[rounds][image_at_resolve]") {
  Wide bucket(4);
  bucket.delays = requests_to<PrepareCall>(3);
  const Awaited write = bucket.start(bucket.on_all());
  const Cut cut = got<Cut>(bucket.cut(true));
  bucket.proceed();
  REQUIRE(state_of(write) == "ok");
  for (unsigned shard = 0; shard < 4; ++shard) bucket.change_leader(shard);
  CHECK(bucket.contents(cut).empty());
}

TEST_CASE("a repeated resolve logs no image from before the pin", "[rounds][image_after_apply]") {
  Wide bucket(2);
  bucket.faults(1).applies = false;
  REQUIRE(state_of(bucket.start(bucket.on_all())) == "ok");
  const Awaited cut = bucket.cut(true);
  bucket.start(1, last_sent<ResolveCall>(bucket));
  bucket.faults(1).applies = true;
  bucket.settle();
  bucket.change_leader(1);
  CHECK(bucket.contents(got<Cut>(cut)).size() == 2);
}

TEST_CASE("a cut that ends after its timeout leaves no logged pin", "[rounds]") {
  Wide bucket(2);
  bucket.delays = requests_to<PinCall>(1);
  const Awaited cut = bucket.post(0, CutCall{{}, bucket.layout().all(), false, true}, 300ms);
  bucket.advance(400ms);
  REQUIRE(bucket.count(0, RowKind::pin) == 1);
  bucket.proceed();
  bucket.advance(100ms);
  CHECK(state_of(cut) == "no_leader");
  CHECK(bucket.count(0, RowKind::pin) + bucket.count(1, RowKind::pin) == 0);
}

TEST_CASE("a fifth backup gets a pin that is not logged", "[rounds]") {
  Wide bucket(1);
  bucket.put("a", "old");
  for (int backup = 0; backup < 4; ++backup) bucket.cut(true);
  const Cut fifth = got<Cut>(bucket.cut(true));
  bucket.put("a", "new");
  CHECK(bucket.count(0, RowKind::image) == 4);
  CHECK(bucket.contents(fifth).at("a") == "old");
  bucket.change_leader(0);
  CHECK(state_of(bucket.page_at(fifth, 0)) == "cursor_too_old");
}

TEST_CASE("a logged pin keeps the rows that a split has moved", "[rounds][cleanup_awaits_pin]") {
  Wide bucket(1);
  bucket.put(bucket.key(1), "old");
  const Cut cut = got<Cut>(bucket.cut(true));
  bucket.grow();
  bucket.advance(1s);
  bucket.put(bucket.key(1), "new");
  const Cut later = got<Cut>(bucket.cut(true));
  bucket.change_leader(0);
  CHECK(bucket.contents(cut) == Contents{{bucket.key(1), "old"}});
  CHECK(bucket.contents(later) == Contents{{bucket.key(1), "new"}});
  bucket.start(0, UnpinCall{cut.pins.at(0)});
  bucket.finish();
  CHECK(bucket.count(0, RowKind::pin) == 1);
}

TEST_CASE("a logged pin ends and leaves no rows", "[rounds]") {
  Wide bucket(1);
  bucket.put("a", "old");
  const Cut cut = got<Cut>(bucket.cut(true));
  bucket.put("a", "new");
  REQUIRE(bucket.count(0, RowKind::image) == 1);
  SECTION("with its last page, which its leader can repeat") {
    bucket.start(0, UnpinCall{cut.pins.at(0)});
    bucket.advance(100ms);
    CHECK(bucket.contents(cut).at("a") == "old");
    bucket.change_leader(0);
  }
  SECTION("when it is idle") { bucket.skip(61s); }
  SECTION("with a forced recovery") { bucket.recover(std::nullopt); }
  SECTION("on a full disk, where its leader still serves it") {
    bucket.faults(0).writable = Error{ErrorCode::no_space, "the disk is full"};
    bucket.faults(0).out_of_space = true;
    CHECK(state_of(bucket.start(txn_of({remove_op("a")}))) == "ok");
    CHECK(bucket.contents(cut).at("a") == "old");
    bucket.change_leader(0);
  }
  bucket.advance(200ms);
  CHECK(bucket.count(0, RowKind::image) + bucket.count(0, RowKind::pin) == 0);
  CHECK(state_of(bucket.page_at(cut, 0)) == "cursor_too_old");
}

}  // namespace ouro::strong::rounds_test
