// Splits of shards under leader changes, lost messages and forced recoveries.
#include "strong/model/encoding.hpp"
#include "tests/strong/growing_bucket.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong::split_faults_test {

using namespace fake;
using namespace fake::growth;
using namespace std::chrono_literals;
using Kind = IntakeCall::Kind;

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

/// As when a doubling is repeated after the metadata has lost it.
void replace_child(Growing& bucket) {
  bucket.around.bucket.shards[1].group = 2;
  bucket.replace(1, {});
  bucket.stop_deposed(1);
  bucket.delays = nullptr;
  bucket.advance(5s);
}

TEST_CASE("a copy starts again for a child that lacks its first batches", "[split]") {
  Growing bucket;
  bucket.fill();
  bucket.grow();
  bucket.tick();
  while (bucket.count(1, RowKind::key) == 0) REQUIRE(bucket.step());
  replace_child(bucket);
  bucket.finish();
  CHECK(bucket.count(1, RowKind::key) == 3);
}

TEST_CASE("a child that was placed after the cutover waits for a forced recovery", "[split]") {
  const bool parent_has_rows = GENERATE(true, false);
  Growing bucket;
  bucket.put(bucket.key(1), "v");
  bucket.grow_until(Kind::last);
  if (!parent_has_rows) bucket.finish();
  replace_child(bucket);
  CHECK(state_of(bucket.run(txn_of({get_op(bucket.key(1))}))) == "no_leader");
  CHECK(bucket.leader(1).machine()->split_stage() == SplitStage::lost_rows);
  bucket.recover(std::nullopt);
  bucket.finish();
  CHECK(bucket.read(bucket.key(1)) == (parent_has_rows ? "v" : "absent"));
}

TEST_CASE("a split reports that it cannot read its rows, and then goes on", "[split]") {
  Growing bucket;
  bucket.fill();
  bucket.grow_until(GENERATE(Kind::probe, Kind::last));
  bucket.faults(0).unreadable = true;
  bucket.delays = nullptr;
  bucket.advance(2s);
  CHECK(bucket.leader(0).machine()->split_stage() == SplitStage::read_error);
  bucket.faults(0).unreadable = false;
  bucket.finish();
  CHECK(bucket.leader(0).machine()->split_stage() == SplitStage::none);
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

}  // namespace ouro::strong::split_faults_test
