// Leases, locks, fences and TTLs on the real state machine.
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::strong::leases_test {

using namespace fake;
using namespace std::chrono_literals;
using Action = LeaseCall::Action;

Revision grant(FakeBucket& bucket, std::uint64_t ttl_seconds, Caller caller = {}) {
  return got<Lease>(bucket.start(0, GrantCall{ttl_seconds, std::move(caller)})).id;
}

LockGrant enqueue(FakeBucket& bucket, Revision lease) {
  return got<LockGrant>(bucket.start(0, AcquireCall{"job", lease, true}));
}

std::string show(FakeBucket& bucket, Revision lease) {
  return state_of(bucket.start(0, LeaseCall{Action::show, lease}));
}

Txn leased_put(const std::string& key, Revision lease) {
  Txn txn = txn_of({put_op(key, "leased")});
  txn.then[0].lease = lease;
  return txn;
}

Txn fenced_put(const std::string& key, Revision token) {
  Txn txn = txn_of({put_op(key, format_revision(token))});
  txn.fence = Fence{"job", token};
  return txn;
}

TEST_CASE("a lock goes to its waiters in order, with rising tokens") {
  FakeBucket bucket(1);
  const Revision first = grant(bucket, 60), second = grant(bucket, 60), third = grant(bucket, 60);
  const LockGrant holder = enqueue(bucket, first);
  CHECK(holder.position == 0);
  CHECK(state_of(bucket.start(0, AcquireCall{"job", third, false})) == "lock_held");
  const LockGrant next = enqueue(bucket, third), last = enqueue(bucket, second);
  CHECK(last.position == 2);
  CHECK((holder.token < next.token && next.token < last.token));

  bucket.change_leader(0);
  CHECK(enqueue(bucket, third).token == next.token);
  const HeldLock listed = got<HeldLocks>(bucket.start(0, LocksCall{"", 10})).locks.at(0);
  CHECK(listed.token == holder.token);
  CHECK(listed.waiters == 2);
  CHECK(got<Lease>(bucket.start(0, LeaseCall{Action::show, first})).locks.size() == 1);
  CHECK(got<Lease>(bucket.start(0, LeaseCall{Action::show, third})).locks.empty());

  const Awaited woken = bucket.start(0, AwaitCall{third, next.token, 3000});
  const Awaited waiting = bucket.start(0, AwaitCall{second, last.token, 1000});
  bucket.faults(0).commits = false;
  bucket.start(0, UnlockCall{{"job", holder.token}});
  CHECK(state_of(woken) == "waiting");
  bucket.faults(0).commits = true;
  bucket.advance(1100ms);
  CHECK(got<LockGrant>(woken).position == 0);
  CHECK(got<LockGrant>(waiting).position == 1);
  CHECK(state_of(bucket.start(0, UnlockCall{{"job", holder.token}})) == "fenced");
  CHECK(state_of(bucket.start(0, UnlockCall{{"other", next.token}})) == "fenced");
}

TEST_CASE("a holder that was paused past its lease can write only without a fence",
          "[S-61][S-62]") {
  FakeBucket bucket(4);
  const std::string key = bucket.key_in(2);
  const LockGrant paused = enqueue(bucket, grant(bucket, 2));
  const LockGrant successor = enqueue(bucket, grant(bucket, 60));
  CHECK(state_of(bucket.start(fenced_put(key, paused.token))) == "ok");
  CHECK(state_of(bucket.start(fenced_put(key, successor.token))) == "fenced");
  bucket.advance(2100ms);
  CHECK(state_of(bucket.start(fenced_put(key, successor.token))) == "ok");
  CHECK(state_of(bucket.start(fenced_put(key, paused.token))) == "fenced");
  CHECK(bucket.read(key) == format_revision(successor.token));
  CHECK(state_of(bucket.start(txn_of({put_op(key, "stale")}))) == "ok");
}

TEST_CASE("fence and lease are checked at the decision", "[fence_at_decision]") {
  FakeBucket bucket(4);
  const Revision lease = grant(bucket, 60);
  const LockGrant holder = enqueue(bucket, lease);
  bucket.delays = requests_to<PrepareCall>(2);
  const Awaited fenced = bucket.start(fenced_put(bucket.key_in(2), holder.token));
  const Awaited attached = bucket.start(leased_put(bucket.key_in(2, 1), lease));
  CHECK(state_of(bucket.start(0, LeaseCall{Action::revoke, lease})) == "ok");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(state_of(fenced) == "fenced");
  CHECK(state_of(attached) == "lease_not_found");
  CHECK(bucket.count(2, RowKind::key) == 0);
  CHECK(bucket.quiescent());
}

TEST_CASE("a waiter whose lease has expired never gets the lock", "[S-63]") {
  FakeBucket bucket(1);
  const LockGrant holder = enqueue(bucket, grant(bucket, 60));
  const LockGrant dead = enqueue(bucket, grant(bucket, 1));
  const LockGrant alive = enqueue(bucket, grant(bucket, 60));
  const Awaited waiting = bucket.start(0, AwaitCall{dead.lease, dead.token, 4000});
  bucket.skip(1100ms);  // no tick has noticed it
  bucket.start(0, UnlockCall{{"job", holder.token}});
  CHECK(state_of(waiting) == "lease_not_found");
  CHECK(enqueue(bucket, alive.lease).position == 0);
}

TEST_CASE("elections neither shorten a lease nor reset it", "[S-64]") {
  FakeBucket bucket(1);
  const Revision lease = grant(bucket, 2);
  for (int round = 0; round < 4; ++round) {
    CHECK(state_of(bucket.start(0, LeaseCall{Action::renew, lease})) == "ok");
    bucket.advance(1s);
    bucket.skip(1h);  // without a leader
    bucket.change_leader(0);
    bucket.advance(950ms);
  }
  CHECK(state_of(bucket.start(0, LeaseCall{Action::renew, lease})) == "ok");
  for (int round = 0; round < 4; ++round) {
    bucket.advance(700ms);
    bucket.change_leader(0);
  }
  CHECK(show(bucket, lease) == "lease_not_found");
  CHECK(bucket.count(0, RowKind::lease) == 0);
}

TEST_CASE("only a lease's creator or an administrator may use it") {
  FakeBucket bucket(1);
  const Caller ann{"ann", false}, bob{"bob", false};
  const Revision lease = grant(bucket, 60, ann);
  const LockGrant holder = got<LockGrant>(bucket.start(0, AcquireCall{"job", lease, false, ann}));
  bucket.change_leader(0);
  Txn attach = leased_put("key", lease);
  attach.caller = bob;
  const std::vector<ShardRequest> uses = {
      TxnCall{attach}, LeaseCall{Action::renew, lease, bob}, LeaseCall{Action::revoke, lease, bob},
      AcquireCall{"other", lease, false, bob}, UnlockCall{{"job", holder.token}, bob}};
  for (const ShardRequest& use : uses) CHECK(state_of(bucket.start(0, use)) == "forbidden");
  CHECK(state_of(bucket.start(0, LeaseCall{Action::renew, lease, ann})) == "ok");
  CHECK(state_of(bucket.start(0, LeaseCall{Action::revoke, lease, {"root", true}})) == "ok");
}

TEST_CASE("the end of a lease deletes the keys that still name it, also after an election") {
  FakeBucket bucket(4);
  const Revision lease = grant(bucket, 60);
  for (unsigned shard = 0; shard < 4; ++shard)
    bucket.start(leased_put(bucket.key_in(shard), lease));
  bucket.start(txn_of({put_op(bucket.key_in(1), "detached")}));
  bucket.delays = requests_to<PrepareCall>(3);
  const Awaited revoked = bucket.start(0, LeaseCall{Action::revoke, lease});
  CHECK(state_of(revoked) == "waiting");
  CHECK(show(bucket, lease) == "lease_not_found");
  SECTION("by the same leader") {
    bucket.delays = nullptr;
    bucket.settle();
    CHECK(state_of(revoked) == "ok");
  }
  SECTION("by the next leader") {
    bucket.change_leader(0);
    bucket.delays = nullptr;
    bucket.advance(6s);
    CHECK(state_of(revoked) == "indeterminate");
  }
  SECTION("by the next leader, after a planned handover") {
    bucket.leader(0).machine()->checkpoint();
    bucket.settle();
    bucket.change_leader(0);
    bucket.delays = nullptr;
    bucket.advance(6s);
    CHECK(state_of(revoked) == "ok");
  }
  SECTION("later, if a shard does not respond") {
    bucket.advance(600ms);
    CHECK(state_of(revoked) == "ok");
    for (unsigned shard = 0; shard < 4; ++shard)
      CHECK(bucket.count(shard, RowKind::key) == shard % 2);
    bucket.delays = nullptr;
    bucket.advance(3s);
  }
  for (unsigned shard = 0; shard < 4; ++shard)
    CHECK(bucket.read(bucket.key_in(shard)) == (shard == 1 ? "detached" : "absent"));
  CHECK(bucket.count(0, RowKind::lease) + bucket.count(0, RowKind::attachment) == 0);
}

bool delays_collection(const FakeBucket::Sent& sent) {
  const auto* const prepare = std::get_if<PrepareCall>(&sent.request);
  return prepare != nullptr && prepare->attempt.shard == 0 && !prepare->grows;
}

std::size_t listed(FakeBucket& bucket, unsigned shard, std::optional<UniqueId> pin = {}) {
  return got<Page>(bucket.start(shard, PageCall{{}, 100, 1 << 20, true, pin})).items.size();
}

TEST_CASE("once a lease has ended no request sees its keys, although their rows remain",
          "[lease_asked]") {
  FakeBucket bucket(4, true);
  const Revision lease = grant(bucket, 1);
  const std::string first = bucket.key_in(1), second = bucket.key_in(2);
  for (const std::string& key : {first, second}) bucket.start(leased_put(key, lease));
  const Cut before = got<Cut>(bucket.start(1, CutCall{{}, {1, 2}}));
  bucket.delays = delays_collection;
  bucket.advance(1100ms);
  REQUIRE(bucket.count(1, RowKind::key) + bucket.count(2, RowKind::key) == 2);

  CHECK(bucket.read(first) == "absent");
  for (const OperationResult& result :
       got<TxnResult>(bucket.start(txn_of({get_op(first), get_op(second)}))).results)
    CHECK(!result.existed);
  Txn counting;
  counting.compare = {{.target = Compare::Target::count, .range = TxnRange()}};
  CHECK(got<TxnResult>(bucket.start(counting)).succeeded);
  CHECK(listed(bucket, 1) == 0);
  CHECK(listed(bucket, 2, got<Cut>(bucket.start(1, CutCall{{}, {1, 2}})).pins.at(1)) == 0);
  CHECK(listed(bucket, 2, before.pins.at(1)) == 1);

  Txn create = txn_of({put_op(first, "new")});
  create.if_none_match = EtagList{true};
  CHECK(state_of(bucket.start(create)) == "ok");
  bucket.delays = nullptr;
  bucket.advance(3s);
  CHECK(bucket.read(first) == "new");
  CHECK(bucket.count(2, RowKind::key) + bucket.count(0, RowKind::lease) == 0);
  const Events events = got<Events>(bucket.start(1, PollCall{before.positions.at(0)}));
  REQUIRE(events.groups.size() == 1);
  REQUIRE(events.groups[0].events.size() == 2);
  CHECK(events.groups[0].events[0].etag == 0);
}

TEST_CASE("the rows of ended leases neither fill a range nor hide its other keys", "[existence]") {
  FakeBucket bucket(2);
  std::vector<std::string> keys;
  for (unsigned i = 0; i <= 2 * existence_keys_max; ++i) keys.push_back(bucket.key_in(1, i));
  std::ranges::sort(keys);
  bool share_a_lease = false;
  SECTION("many keys of one lease") { share_a_lease = true; }
  SECTION("more leases than a shard returns") { share_a_lease = false; }
  const Revision shared = grant(bucket, 1);
  for (std::size_t i = 0; i + 1 < keys.size(); ++i)
    bucket.start(leased_put(keys[i], share_a_lease ? shared : grant(bucket, 1)));
  const Txn any{.compare = {{.range = TxnRange()}}};
  CHECK(got<TxnResult>(bucket.start(any)).succeeded);
  bucket.delays = delays_collection;
  bucket.advance(1100ms);
  if (share_a_lease) CHECK(!got<TxnResult>(bucket.start(any)).succeeded);
  bucket.start(txn_of({put_op(keys.back(), "kept")}));
  if (share_a_lease)
    CHECK(got<TxnResult>(bucket.start(any)).succeeded);
  else
    CHECK(state_of(bucket.start(any)) == "key_busy");
  bucket.delays = nullptr;
  bucket.advance(10s);
  CHECK(got<TxnResult>(bucket.start(any)).succeeded);
}

TEST_CASE("the rows of an ended lease do not cost another key its value", "[lease_values]") {
  FakeBucket bucket(2);
  const Revision lease = grant(bucket, 1);
  std::vector<std::string> keys{bucket.key_in(1, 0), bucket.key_in(1, 1), bucket.key_in(1, 2)};
  std::ranges::sort(keys);
  Txn all;
  for (const std::string& key : keys) {
    Txn put = key == keys.back() ? txn_of({put_op(key, "kept")}) : leased_put(key, lease);
    if (put.then[0].lease) put.then[0].value = SharedBytes(std::string(strong_value_size_max, 'x'));
    REQUIRE(state_of(bucket.start(put)) == "ok");
    all.then.push_back(get_op(key));
  }
  bucket.delays = delays_collection;
  bucket.advance(1100ms);
  CHECK(got<Failure>(bucket.start(all)).code == FailureCode::txn_too_large);
  bucket.delays = nullptr;
  bucket.advance(3s);
  CHECK(bytes_of(got<TxnResult>(bucket.start(all)).results.at(2)) == "kept");
}

TEST_CASE("a key stays held while its lease is looked up", "[lease_while_held]") {
  FakeBucket bucket(2);
  const std::string key = bucket.key_in(1), plain = bucket.key_in(1, 1);
  bucket.start(leased_put(key, grant(bucket, 60)));
  bucket.start(txn_of({put_op(plain, "plain")}));
  bucket.delays = requests_to<EndedCall>(0);
  const Awaited read = bucket.start(txn_of({get_op(key)}));
  const Awaited write = bucket.start(txn_of({put_op(key, "detached")}));
  CHECK(state_of(read) == "waiting");
  CHECK(std::ranges::count_if(bucket.history, bucket.delays) == 1);
  CHECK(bucket.read(plain) == "plain");
  bucket.delays = nullptr;
  bucket.settle();
  CHECK(bytes_of(got<TxnResult>(read).results.at(0)) == "leased");
  CHECK(got<TxnResult>(write).results.at(0).existed);
}

TEST_CASE("a key is not gone before the end of its lease has committed", "[lease_commit]") {
  for (const unsigned shard : {0, 1}) {
    FakeBucket bucket(2);
    const Revision lease = grant(bucket, 60);
    bucket.start(leased_put(bucket.key_in(shard), lease));
    bucket.delays = delays_collection;
    bucket.faults(0).commits = false;
    bucket.start(0, LeaseCall{Action::revoke, lease});
    const Awaited read = bucket.start(txn_of({get_op(bucket.key_in(shard))}));
    CHECK(state_of(read) == "waiting");
    bucket.faults(0).commits = true;
    bucket.change_leader(0);
    bucket.settle();
    CHECK(got<TxnResult>(read).results.at(0).existed);
  }
}

TEST_CASE("a cut of another shard does not need shard 0 until it meets a key of a lease") {
  FakeBucket bucket(2);
  const Revision lease = grant(bucket, 60);
  bucket.start(leased_put(bucket.key_in(1), lease));
  bucket.delays = requests_to<EndedCall>(0);
  const Awaited cutting = bucket.start(1, CutCall{{}, {1}});
  bucket.advance(400ms);
  bucket.delays = nullptr;
  const UniqueId pin = got<Cut>(cutting).pins.at(0);
  CHECK(listed(bucket, 1, pin) == 1);
  bucket.start(0, LeaseCall{Action::revoke, lease});
  CHECK(state_of(bucket.start(1, PageCall{{}, 100, 1 << 20, true, pin})) == "cursor_too_old");
}

TEST_CASE("the keys of many leases are deleted together") {
  FakeBucket bucket(2);
  for (unsigned i = 0; i < 600; ++i)
    bucket.start(leased_put(bucket.key_in(1, i), grant(bucket, 1)));
  bucket.history.clear();
  bucket.advance(1100ms);
  CHECK(bucket.count(1, RowKind::key) + bucket.count(0, RowKind::lease) == 0);
  CHECK(std::ranges::count_if(bucket.history, requests_to<PrepareCall>(1)) == 3);
}

TEST_CASE("a lease takes 1,000 keys, not counting those that were deleted") {
  FakeBucket bucket(2);
  const Revision lease = grant(bucket, 60);
  for (std::size_t first = 0; first < lease_keys_max; first += 100) {
    Txn txn;
    for (std::size_t i = first; i < first + 100; ++i)
      txn.then.push_back(leased_put(std::to_string(i), lease).then[0]);
    REQUIRE(state_of(bucket.start(txn)) == "ok");
  }
  CHECK(state_of(bucket.start(leased_put("extra", lease))) == "too_many");
  CHECK(state_of(bucket.start(leased_put("7", lease))) == "ok");
  bucket.start(txn_of({remove_op("7")}));
  CHECK(state_of(bucket.start(leased_put("extra", lease))) == "ok");
  CHECK(state_of(bucket.start(0, LeaseCall{Action::revoke, lease})) == "ok");
  CHECK(bucket.count(0, RowKind::key) + bucket.count(1, RowKind::key) == 0);
}

TEST_CASE("a lock takes 1,000 waiters, and a lease 1,000 locks") {
  FakeBucket bucket(1);
  for (std::size_t i = 0; i <= lock_waiters_max; ++i) enqueue(bucket, grant(bucket, 60));
  const Revision lease = grant(bucket, 60);
  CHECK(state_of(bucket.start(0, AcquireCall{"job", lease, true})) == "too_many");
  for (std::size_t i = 0; i < lease_locks_max; ++i)
    bucket.start(0, AcquireCall{std::to_string(i), lease});
  CHECK(bucket.count(0, RowKind::place) == 1 + lock_waiters_max + lease_locks_max);
  CHECK(state_of(bucket.start(0, AcquireCall{"extra", lease})) == "too_many");
}

TEST_CASE("a recovery ends leases and cursors, and deletes leased keys") {
  for (const unsigned lost : {0, 2}) {
    FakeBucket bucket(4, true);
    const Revision lease = grant(bucket, 600);
    const LockGrant holder = enqueue(bucket, lease);
    bucket.start(leased_put(bucket.key_in(1), lease));
    bucket.start(txn_of({put_op(bucket.key_in(1, 1), "plain")}));
    const FeedPosition position = got<Events>(bucket.start(1, PollCall{})).position;
    bucket.recover(lost);
    bucket.advance(500ms);
    CHECK(show(bucket, lease) == "lease_not_found");
    CHECK(bucket.read(bucket.key_in(1)) == "absent");
    CHECK(bucket.read(bucket.key_in(1, 1)) == "plain");
    CHECK(state_of(bucket.start(1, PollCall{position})) == "cursor_too_old");
    const LockGrant successor = enqueue(bucket, grant(bucket, 600));
    CHECK(successor.position == 0);
    CHECK(successor.token > holder.token);
  }
}

}  // namespace ouro::strong::leases_test
