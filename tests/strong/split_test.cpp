// Splits of shards on the real state machine.
#include "strong/model/encoding.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong::split_test {

using namespace fake;
using namespace std::chrono_literals;
using Kind = IntakeCall::Kind;

/// A watched bucket of one shard, at the level of splits.
struct Growing : FakeBucket {
  explicit Growing(unsigned shards = 1) : FakeBucket(shards, true, {.feature_level = 5}) {}

  /// A key that is in `shard` once there are `count`.
  [[nodiscard]] std::string key(unsigned shard, unsigned index = 0, unsigned count = 2) const {
    for (unsigned suffix = 0;; ++suffix) {
      std::string name = "key-" + std::to_string(index) + "-" + std::to_string(suffix);
      if (cluster::shard_at_depth(layout().token_of(name), layout().first_shards,
                                  cluster::depth_for(count)) == shard)
        return name;
    }
  }

  Revision put(const std::string& name, std::string value) {
    return got<TxnResult>(run(txn_of({put_op(name, std::move(value))}))).results.at(0).value.etag;
  }
  Value get(const std::string& name) {
    return got<TxnResult>(run(txn_of({get_op(name)}))).results.at(0).value;
  }

  /// Enough for several batches.
  void fill() {
    for (unsigned index = 100; index < 106; ++index)
      put(key(index % 2, index), std::string(100'000, 'x'));
  }

  SplitPhase phase(unsigned shard) {
    const RowMap& rows = leader(shard).applied_rows();
    const auto row = rows.find(row_key(RowKind::split));
    return row == rows.end() ? SplitPhase::idle : from_bytes<SplitRow>(row->second).value().phase;
  }

  void delay(Kind kind) {
    delays = [kind](const Sent& sent) {
      const auto* const batch = std::get_if<IntakeCall>(&sent.request);
      return batch != nullptr && batch->kind == kind;
    };
  }

  /// Stops where the parent has sent its first batch of that kind.
  void grow_until(Kind kind) {
    delay(kind);
    grow();
    advance(100ms);
  }

  void finish() {
    delays = nullptr;
    REQUIRE(grown());
    advance(100ms);
    for (const std::uint32_t shard : layout().all()) {
      CHECK(count(shard, RowKind::queue) == 0);
      for (const auto& [row, value] : leader(shard).applied_rows())
        if (row.starts_with('k')) CHECK(layout().shard_of(row.substr(1)) == shard);
    }
  }

  std::vector<std::string> page(unsigned shard, std::optional<UniqueId> pin = {}) {
    const PageCall request{.items_max = 100, .bytes_max = 1 << 20, .pin = pin};
    std::vector<std::string> keys;
    for (const Listed& item : got<Page>(start(shard, request)).items) keys.push_back(item.key);
    return keys;
  }
};

Txn expiring_put(const std::string& key, std::uint64_t ttl_seconds) {
  Txn txn = txn_of({put_op(key, "v")});
  txn.then[0].ttl_seconds = ttl_seconds;
  return txn;
}

Revision attach(Growing& bucket, const std::string& key) {
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{600})).id;
  Txn txn = txn_of({put_op(key, "leased")});
  txn.then[0].lease = lease;
  REQUIRE(state_of(bucket.run(txn)) == "ok");
  return lease;
}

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

TEST_CASE("a prepared transaction delays the cutover, and the gate opens meanwhile", "[split]") {
  Growing bucket(2);
  const std::string held = bucket.key(3, 0, 4), other = bucket.key(3, 1, 4);
  bucket.delays = requests_to<ResolveCall>(1);
  REQUIRE(state_of(bucket.start(txn_of({put_op(bucket.key(2, 0, 4), "a"), put_op(held, "b")}))) ==
          "ok");
  bucket.grow();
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

TEST_CASE("a split survives a new leader after any step", "[split]") {
  std::set<SplitPhase> phases;
  for (unsigned variant = 0; variant < 4; ++variant) {
    for (int steps = 0;; ++steps) {
      CAPTURE(variant, steps);
      Growing bucket;
      bucket.fill();
      bucket.grow();
      bucket.tick();
      int taken = 0;
      while (taken < steps && bucket.step()) ++taken;
      if (taken < steps) break;
      phases.insert(bucket.phase(0));
      bucket.depose(variant % 2, variant < 2 ? 0 : 100);
      bucket.put(bucket.key(1), "v");
      bucket.finish();
      CHECK(bucket.read(bucket.key(1)) == "v");
      CHECK(bucket.count(0, RowKind::key) == 3);
      CHECK(bucket.count(1, RowKind::key) == 4);
    }
  }
  CHECK(phases.size() == 4);
}

/// Every state that parent and child have applied during one split.
struct History {
  History() {
    Growing bucket;
    bucket.fill();
    bucket.run(expiring_put(bucket.key(1, 0), 600));
    attach(bucket, bucket.key(1, 1));
    bucket.grow();
    bucket.tick();
    std::map<unsigned, std::string> seen;
    do {
      for (const unsigned shard : {0U, 1U}) {
        RowMap rows = bucket.leader(shard).applied_rows();
        const std::string state = rows.contains("g") ? std::string(rows["g"].view()) : "none";
        if (std::exchange(seen[shard], state) != state) states[shard].push_back(std::move(rows));
      }
    } while (bucket.step());
  }

  std::map<unsigned, std::vector<RowMap>> states;
};

void check_recovery(const RowMap& parent, const RowMap& child, bool reported) {
  Growing bucket;
  bucket.grow();
  bucket.around.bucket.shards[1].incoming = !reported;
  bucket.recover_from({{0, parent}, {1, child}});
  const bool copies_again =
      !reported && (!parent.contains("g") || bucket.phase(0) == SplitPhase::copy ||
                    bucket.phase(0) == SplitPhase::cutover);
  const bool was_active = !child.empty() && bucket.phase(1) == SplitPhase::idle;
  bucket.put(bucket.key(1, 2), "later");
  bucket.finish();
  bucket.skip(11min);
  bucket.advance(500ms);
  CHECK(bucket.read(bucket.key(1, 2)) == "later");
  CHECK(bucket.count(0, RowKind::key) == 3);
  for (const unsigned gone : {0U, 1U})
    CHECK(!bucket.leader(1).applied_rows().contains("k" + bucket.key(1, gone)));
  if (copies_again || was_active) CHECK(bucket.count(1, RowKind::key) == 4);
}

TEST_CASE("a split ends after a forced recovery from any pair of states", "[split]") {
  const History history;
  const auto &parents = history.states.at(0), &children = history.states.at(1);
  REQUIRE(std::min(parents.size(), children.size()) >= 6);
  for (std::size_t parent = 0; parent < parents.size(); ++parent) {
    for (std::size_t child = 0; child < children.size(); ++child) {
      for (const bool reported : {false, true}) {
        CAPTURE(parent, child, reported);
        check_recovery(parents[parent], children[child], reported);
      }
    }
  }
}

TEST_CASE("a recovered parent serves no moving key until its child has responded", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(1), "old");
  const RowMap stale = bucket.leader(0).applied_rows();
  bucket.grow();
  bucket.advance(50ms);
  bucket.read(bucket.key(1));  // learns of the split
  bucket.put(bucket.key(1), "new");
  REQUIRE(bucket.around.bucket.is_growing());
  bucket.delay(Kind::probe);
  bucket.recover_from({{0, stale}});
  bucket.advance(1s);
  bucket.change_leader(0);
  CHECK(bucket.read(bucket.key(1)) == "no_leader");
  CHECK(bucket.read(bucket.key(0)) == "absent");
  bucket.finish();
  CHECK(bucket.read(bucket.key(1)) == "new");
}

TEST_CASE("a child discards what its recovered parent has lost", "[split]") {
  Growing bucket;
  bucket.put(bucket.key(1), "lost");
  bucket.grow_until(Kind::last);
  REQUIRE(bucket.count(1, RowKind::key) == 1);
  bucket.recover(0);
  bucket.finish();
  CHECK(bucket.read(bucket.key(1)) == "absent");
}

/// Clients that add to two counters at once, and repeat each request until it succeeds.
class Adders {
 public:
  void poll(Growing& bucket, Random& random, bool starts) {
    std::erase_if(open_, [](const auto& each) { return state_of(each.second) == "ok"; });
    for (auto& [txn, awaited] : open_)
      if (*awaited) awaited = bucket.post(txn);
    while (starts && open_.size() < 3) {
      Txn txn{.idempotency_key = std::to_string(++started_)};
      for (int count = 0; count < 2; ++count) {
        txn.then.push_back(add_op("counter-" + std::to_string(random.below(24)), 1));
        ++sums_[txn.then.back().key];
      }
      open_.emplace_back(txn, bucket.post(txn));
    }
  }

  [[nodiscard]] bool idle() const { return open_.empty(); }
  [[nodiscard]] const std::map<std::string, int>& sums() const { return sums_; }

 private:
  std::vector<std::pair<Txn, Awaited>> open_;
  std::map<std::string, int> sums_;
  int started_ = 0;
};

TEST_CASE("transactions apply once while a bucket grows to eight shards under faults", "[split]") {
  for (const std::uint64_t seed : Seeds(10)) {
    CAPTURE(seed);
    SeededRandom random(seed);
    Growing bucket(1 + seed % 2);
    const cluster::StrongBucket& placed = bucket.around.bucket;
    Adders adders;
    for (int round = 0; placed.count() < 8 || placed.is_growing() || !adders.idle(); ++round) {
      REQUIRE(round < 5000);
      if (!placed.is_growing() && placed.count() < 8) bucket.grow();
      adders.poll(bucket, random, placed.is_growing());
      for (std::uint64_t steps = random.below(80); steps > 0; --steps) bucket.step(&random);
      const auto shard = static_cast<unsigned>(random.below(placed.count()));
      if (random.below(8) == 0)
        bucket.depose(shard, random.below(3));
      else
        bucket.stop_deposed(shard);
      if (random.below(8) == 0) bucket.lose(random);
      bucket.tick();
    }
    bucket.finish();
    bucket.advance(5s);
    CHECK(adders.sums().size() > 8);
    for (const auto& [key, sum] : adders.sums()) CHECK(bucket.read(key) == std::to_string(sum));
    CHECK(bucket.quiescent());
  }
}

}  // namespace ouro::strong::split_test
