// The counter-examples of the transaction protocol's model, played against the real state machine.
// Each tag names a rule of the model that the test would fail without.
#include "strong/model/commit.hpp"
#include "strong/model/encoding.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::protocol_test {

using namespace fake;
using namespace std::chrono_literals;

struct Shards {
  FakeBucket bucket{4};
  const std::string a = bucket.key_in(0), b = bucket.key_in(1), c = bucket.key_in(2);

  Txn transfer() const { return txn_of({add_op(a, -1), add_op(b, 1)}); }
};

Revision etag_of(const Awaited& awaited, std::size_t index = 0) {
  return got<TxnResult>(awaited).results.at(index).value.etag;
}

TEST_CASE("evaluation sees pending writes, and reveals them only once they commit",
          "[overlay][await_commit]") {
  for (const bool cold : {false, true}) {
    auto [bucket, a, b, c] = Shards();
    bucket.faults(0).cold = cold;
    bucket.faults(0).commits = false;
    Txn create = txn_of({put_op(a, "1")});
    create.if_none_match = EtagList{true};
    const Awaited first = bucket.start(create), second = bucket.start(create);
    CHECK(state_of(first) == "waiting");
    CHECK(state_of(second) == "waiting");
    CHECK(bucket.read(a) == "waiting");
    CHECK(bucket.read(bucket.key_in(0, 1)) == "absent");

    bucket.faults(0).commits = true;
    bucket.faults(0).applies = false;
    CHECK(bucket.read(a) == "1");
    CHECK(state_of(second) == "precondition_failed");
    CHECK(got<Failure>(second).etag == etag_of(first));
  }
}

TEST_CASE("a write that is pending when its term ends is indeterminate, and ETags still rise",
          "[pending_is_unknown][earlier_terms]") {
  auto [bucket, a, b, c] = Shards();
  const Revision before = etag_of(bucket.start(txn_of({put_op(a, "1")})));
  bucket.faults(0).commits = false;
  const Awaited pending = bucket.start(txn_of({put_op(a, "2")}));
  bucket.change_leader(0, 1);
  bucket.faults(0).commits = true;
  const Awaited survivor = bucket.start(txn_of({get_op(a)}));
  CHECK(state_of(pending) == "indeterminate");
  CHECK(bucket.read(a) == "2");
  CHECK(etag_of(survivor) > before);
  CHECK(etag_of(bucket.start(txn_of({put_op(a, "3")}))) > etag_of(survivor));
}

TEST_CASE("a write that Raft never took is run by the next leader", "[keep_refused_entry]") {
  auto [bucket, a, b, c] = Shards();
  bucket.faults(0).proposes = false;
  const Awaited added = bucket.start(txn_of({add_op(a, 1)}));
  CHECK(state_of(added) == "waiting");
  bucket.change_leader(0, 1);
  bucket.faults(0).proposes = true;
  CHECK(bucket.read(a) == "1");
  CHECK(state_of(added) == "ok");
}

TEST_CASE("a deposed leader gives no response that depends on its state",
          "[read_index][inquiry_read_index][ack_read_index][release_read_index]") {
  auto [bucket, a, b, c] = Shards();
  const Held held = got<Held>(bucket.start(0, HoldCall{{{{a}}}, {}, 1000}));
  bucket.depose(0, 0);
  bucket.start(txn_of({put_op(a, "new")}));
  const Awaited read = bucket.start_at_deposed(0, TxnCall{txn_of({get_op(a)})});
  const UniqueId attempt{0, 1, 99, 1};
  CHECK(state_of(read) == "waiting");
  CHECK(state_of(bucket.start_at_deposed(0, InquireCall{attempt, 1, 5})) == "waiting");
  CHECK(state_of(bucket.start_at_deposed(0, ResolveCall{attempt, {0, 5}})) == "waiting");
  CHECK(state_of(bucket.start_at_deposed(0, ReleaseCall{held.hold})) == "waiting");
  bucket.stop_deposed(0);
  bucket.settle();
  CHECK(bytes_of(got<TxnResult>(read).results.at(0)) == "new");
}

TEST_CASE("reads and writes wait until a committed transaction is delivered",
          "[reads_wait][writes_wait][hold_exclusive][own_revision][await_acks][resume_delivery]") {
  Shards s;
  FakeBucket& bucket = s.bucket;
  Revision previous = 0;
  for (int i = 0; i < 5; ++i) previous = etag_of(bucket.start(txn_of({put_op(s.b, "10")})));
  bucket.delays = requests_to<ResolveCall>(1);
  const Awaited moved = bucket.start(s.transfer());
  CHECK(etag_of(moved, 1) > previous);
  const Awaited refused = bucket.start(txn_of({put_op(s.b, "0")}));
  bucket.change_leader(0);
  bucket.advance(5s);
  CHECK(state_of(refused) == "key_busy");
  CHECK(bucket.count(0, RowKind::decision) == 1);

  bucket.change_leader(1);
  const Awaited read = bucket.start(txn_of({get_op(s.b)}));
  const Awaited added = bucket.start(txn_of({add_op(s.b, 1)}));
  CHECK(state_of(read) == "waiting");
  CHECK(state_of(added) == "waiting");
  bucket.delays = nullptr;
  bucket.advance(100ms);
  CHECK(etag_of(read) == etag_of(moved, 1));
  CHECK(bucket.read(s.b) == "12");
  CHECK(bucket.quiescent());
}

TEST_CASE("a running attempt keeps holding the absent key that it only compares",
          "[hold_reads][hold_absent][ask_running][ascending]") {
  auto [bucket, a, b, c] = Shards();
  Txn txn = txn_of({put_op(c, "1"), put_op(a, "1")});
  txn.compare.push_back({.key = b, .exists = false});
  bucket.delays = requests_to<PrepareCall>(2);
  const Awaited running = bucket.start(txn);
  const Awaited writer = bucket.start(txn_of({put_op(b, "1")}));
  bucket.advance(3s);
  CHECK(bucket.count(1, RowKind::hold) == 1);
  CHECK(state_of(writer) == "waiting");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(got<TxnResult>(running).succeeded);
  CHECK(state_of(writer) == "ok");
}

TEST_CASE("a prepare is answered once it has committed, also by the next leader",
          "[logged_prepare][answer_repeat]") {
  Shards s;
  s.bucket.faults(1).commits = false;
  const Awaited moved = s.bucket.start(s.transfer());
  CHECK(state_of(moved) == "waiting");
  s.bucket.change_leader(1, 1);
  s.bucket.settle();
  CHECK(state_of(moved) == "ok");
  s.bucket.faults(1).commits = true;
  CHECK(s.bucket.read(s.b) == "1");
}

TEST_CASE("a pending decision is neither delivered nor aborted",
          "[logged_decision][run_until_logged][no_late_abort][one_entry][inquiry]") {
  for (const std::size_t survivors : {0, 1}) {
    Shards s;
    s.bucket.faults(0).commits = false;
    const Awaited moved = s.bucket.start(s.transfer());
    s.bucket.advance(3s);
    CHECK(s.bucket.count(1, RowKind::key) == 0);
    CHECK(s.bucket.count(1, RowKind::hold) == 1);
    s.bucket.change_leader(0, survivors);
    s.bucket.faults(0).commits = true;
    s.bucket.advance(2s);
    CHECK(state_of(moved) == "indeterminate");
    CHECK(s.bucket.read(s.a) == (survivors == 1 ? "-1" : "absent"));
    CHECK(s.bucket.read(s.b) == (survivors == 1 ? "1" : "absent"));
    CHECK(s.bucket.quiescent());
  }
}

TEST_CASE("a decision is kept until its delivery has committed", "[ack_commit]") {
  Shards s;
  s.bucket.delays = requests_to<ResolveCall>(1);
  s.bucket.start(s.transfer());
  s.bucket.faults(1).commits = false;
  s.bucket.delays = nullptr;
  s.bucket.advance(3s);  // long enough for the delivery to be repeated
  CHECK(s.bucket.count(0, RowKind::decision) == 1);
  s.bucket.change_leader(1);
  s.bucket.faults(1).commits = true;
  s.bucket.advance(200ms);
  CHECK(s.bucket.read(s.b) == "1");
}

TEST_CASE("late copies of a prepare and a decision write nothing", "[name_revision]") {
  Shards s;
  s.bucket.start(s.transfer());
  s.bucket.start(txn_of({put_op(s.b, "later")}));
  s.bucket.start(1, last_sent<PrepareCall>(s.bucket));
  CHECK(s.bucket.count(1, RowKind::hold) == 1);
  s.bucket.start(1, last_sent<ResolveCall>(s.bucket));
  CHECK(s.bucket.read(s.b) == "later");
}

TEST_CASE("the abort of an earlier term's attempt spares the attempt of the next",
          "[attempt_term][same_term]") {
  auto [bucket, a, b, c] = Shards();
  bucket.delays = requests_to<PrepareCall>(2);
  const Awaited txn = bucket.start(txn_of({add_op(a, 1), add_op(b, 1), add_op(c, 1)}));
  const UniqueId first = last_sent<PrepareCall>(bucket).attempt;
  bucket.change_leader(0);
  // Shard 1 would refuse the next attempt until it has inquired about the first.
  bucket.delays = [](const FakeBucket::Sent& sent) {
    return std::holds_alternative<PrepareCall>(sent.request);
  };
  bucket.advance(1500ms);
  CHECK(last_sent<PrepareCall>(bucket).attempt != first);
  bucket.delays = requests_to<PrepareCall>(2);
  bucket.settle();
  bucket.start(1, ResolveCall{first});
  CHECK(bucket.count(1, RowKind::hold) == 1);
  bucket.delays = nullptr;
  bucket.advance(2s);
  CHECK(state_of(txn) == "ok");
  for (const std::string& key : {a, b, c}) CHECK(bucket.read(key) == "1");
  CHECK(bucket.quiescent());
}

TEST_CASE("a transaction whose shard is silent fails definitely and frees its keys") {
  auto [bucket, a, b, c] = Shards();
  bucket.delays = requests_to<PrepareCall>(2);
  const Awaited txn = bucket.start(txn_of({add_op(a, 1), add_op(b, 1), add_op(c, 1)}));
  bucket.advance(5s);
  CHECK(state_of(txn) == "timeout");
  CHECK(bucket.read(b) == "absent");
  bucket.delays = nullptr;
  bucket.advance(2s);
  CHECK(bucket.read(c) == "absent");
  CHECK(bucket.quiescent());
}

TEST_CASE("a reader blocks writers for a second, and starts again if its hold was lost",
          "[reader_holds][hold_timeout][release_checks]") {
  auto [bucket, a, b, c] = Shards();
  bucket.delays = requests_to<HoldCall>(1);
  const Awaited reader = bucket.start(txn_of({get_op(a), get_op(b)}));
  const Awaited writer = bucket.start(txn_of({put_op(a, "1"), put_op(b, "1")}));
  CHECK(state_of(writer) == "waiting");
  bucket.advance(1100ms);
  CHECK(state_of(writer) == "ok");
  bucket.delays = nullptr;
  bucket.settle();
  for (const OperationResult& result : got<TxnResult>(reader).results) CHECK(result.existed);
  CHECK(last_sent<HoldCall>(bucket).lifetime_ms == 2000);
}

TEST_CASE("a release confirms only the hold that was read, once what it read has committed",
          "[release_names_hold][release_commit]") {
  auto [bucket, a, b, c] = Shards();
  const HoldCall hold{{{{a}}}, {}, 1000};
  const Held lost = got<Held>(bucket.start(0, hold));
  bucket.change_leader(0);
  bucket.faults(0).commits = false;
  bucket.start(txn_of({put_op(a, "1")}));
  const Held again = got<Held>(bucket.start(0, hold));
  CHECK(got<Verdict>(bucket.start(0, ReleaseCall{lost.hold})).aborted);
  const Awaited released = bucket.start(0, ReleaseCall{again.hold});
  CHECK(state_of(released) == "waiting");
  bucket.faults(0).commits = true;
  bucket.settle();
  CHECK(!got<Verdict>(released).aborted);
}

TEST_CASE("a retry gets the first outcome, a failure too, for an hour",
          "[failure_receipt][hold_receipt][receipt_at_home]") {
  auto [bucket, a, b, c] = Shards();
  Txn txn = txn_of({add_op(b, 1), add_op(c, 1)});
  txn.idempotency_key = "once";
  const Awaited first = bucket.post(txn), second = bucket.start(txn);
  CHECK(etag_of(first) == etag_of(second));
  CHECK(bucket.read(c) == "1");
  Txn fenced = txn;
  fenced.fence = Fence{"lock", 1};  // moves home to shard 0
  CHECK(state_of(bucket.start(fenced)) == "key_reused");

  Txn failing = txn_of({remove_op(a)});
  failing.if_match = EtagList{true};
  failing.idempotency_key = "once";
  CHECK(state_of(bucket.start(failing)) == "precondition_failed");
  bucket.start(txn_of({put_op(a, "1")}));
  bucket.skip(59min);
  bucket.advance(100ms);
  CHECK(state_of(bucket.start(failing)) == "precondition_failed");
  bucket.skip(1min);
  bucket.advance(2100ms);
  CHECK(bucket.count(0, RowKind::receipt) + bucket.count(0, RowKind::retention) == 0);
  CHECK(state_of(bucket.start(failing)) == "ok");
  CHECK(bucket.quiescent());
}

TEST_CASE("after an unknown outcome only an evaluated result is definite", "[doubt_stays]") {
  const Failure unknown{FailureCode::timeout, "lost", true};
  RetryState plain(RetryState::Kind::write);
  CHECK(plain.may_retry({FailureCode::no_leader}));
  CHECK(!plain.conclude({FailureCode::no_leader}).indeterminate);
  CHECK(!plain.may_retry(unknown));
  CHECK(plain.conclude(unknown).indeterminate);

  RetryState keyed(RetryState::Kind::idempotent);
  CHECK(keyed.may_retry(unknown));
  for (const FailureCode code :
       {FailureCode::no_leader, FailureCode::overloaded, FailureCode::key_busy,
        FailureCode::no_space, FailureCode::storage, FailureCode::not_strong})
    CHECK(keyed.conclude({code}).indeterminate);
  CHECK(keyed.conclude({FailureCode::restoring, "nothing was done"}).detail ==
        "the write may or may not take effect: a restore has since locked its keys");
  CHECK(keyed.conclude({FailureCode::fenced}).code == FailureCode::fenced);

  RetryState read(RetryState::Kind::read);
  CHECK(read.may_retry(unknown));
  CHECK(!read.conclude(unknown).indeterminate);
}

TEST_CASE("a write waits for an overloaded shard, and fails definitely before its deadline") {
  const Failure overloaded{FailureCode::overloaded};
  CHECK(!RetryState(RetryState::Kind::read).may_retry(overloaded));
  const Failure throttled{FailureCode::overloaded,
                          "writes are slowed down until a replica has caught up"};
  CHECK(!RetryState(RetryState::Kind::write).may_retry(throttled));
  for (const auto& [timeout, most] : {std::pair(3s, 2400ms), std::pair(60s, 4000ms)}) {
    RetryState write(RetryState::Kind::write);
    Duration waited{};
    while (write.may_retry(overloaded)) {
      const std::optional<Duration> pause = write.pause(timeout - waited);
      if (!pause) break;
      waited += *pause;
    }
    CHECK((waited > most - 250ms && waited <= most));
    CHECK(!write.conclude(overloaded).indeterminate);
  }
}

TEST_CASE("a full or failing disk refuses requests definitely, but a full one allows deletes") {
  Shards s;
  s.bucket.start(s.transfer());
  s.bucket.faults(1).writable = Error{ErrorCode::no_space, "the disk is full"};
  CHECK(state_of(s.bucket.start(s.transfer())) == "no_space");
  CHECK(state_of(s.bucket.start(txn_of({remove_op(s.a), remove_op(s.b)}))) == "ok");
  s.bucket.faults(0).unreadable = true;
  CHECK(s.bucket.read(s.a) == "storage");
  s.bucket.change_leader(0);
  CHECK(s.bucket.read(s.a) == "storage");
  s.bucket.faults(0).unreadable = false;
  s.bucket.advance(1100ms);
  CHECK(s.bucket.read(s.a) == "absent");
}

TEST_CASE("a shard asks for an era before its revisions run out") {
  auto [bucket, a, b, c] = Shards();
  const StateRow state{.revision = first_revision(2) - 100};
  bucket.replace(0, {{row_key(RowKind::state), SharedBytes(to_bytes(state))}});
  CHECK(state_of(bucket.start(txn_of({put_op(a, "1")}))) == "overloaded");
  CHECK(bucket.leader(0).era_requests > 0);
}

}  // namespace ouro::strong::protocol_test
