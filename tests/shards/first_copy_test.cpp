// Random runs of first copies with several pages, while keys are renamed, nodes die and shards
// split.
#include "sim/run.hpp"
#include "strong/service.hpp"
#include "tests/shards/shard_cluster.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <limits>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::first_copy_test {

using namespace std::chrono_literals;

using Etags = std::map<std::string, Revision>;

constexpr std::size_t key_count = 3200;

/// What a client has received. Every consistent state has `key_count` keys.
struct Mirror {
  Watch watch;
  Etags copy{};  // up to the last resolved stamp
  std::vector<Change> unresolved{};
  Etags newest{};
  Stamp resolved = 0;
  unsigned listed = 0;
  std::vector<std::string> violations{};

  void take(const std::vector<Change>& changes, const FeedMarks& marks) {
    for (const Change& change : changes) {
      if (change.exists && std::exchange(newest[change.key], change.etag) >= change.etag)
        violations.push_back(change.key + " repeats a version or goes back");
      if (listed > 0 && change.stamp <= resolved)
        violations.push_back(change.key + " changes behind the resolved stamp");
      unresolved.push_back(change);
    }
    if (listed == 0) apply_until(std::numeric_limits<Stamp>::max());
    if (marks.listed) ++listed;
    if (marks.resolved == 0) return;
    resolved = marks.resolved;
    apply_until(resolved);
    if (copy.size() != key_count)
      violations.push_back(std::to_string(copy.size()) + " keys at a resolved stamp");
  }

  void apply_until(Stamp stamp) {
    for (Change& change : std::exchange(unresolved, {})) {
      if (change.stamp > stamp)
        unresolved.push_back(std::move(change));
      else if (change.exists)
        copy[change.key] = change.etag;
      else
        copy.erase(change.key);
    }
  }
};

/// One connection, which takes up to `batches`.
Task<Outcome<void>> read_feed(Service& service, Clock& clock, Mirror& mirror,
                              std::uint64_t batches) {
  Target target{"s", clock.now() + 5s};
  Watch watch = mirror.watch;
  const auto feed = co_await service.watch(std::move(target), std::move(watch));
  if (!feed) co_return feed.error();
  for (; batches > 0; --batches) {
    const auto changes = co_await (*feed)->next(clock.now() + 200ms);
    if (!changes) co_return changes.error();
    const FeedMarks marks = (*feed)->take_marks();
    mirror.take(*changes, mirror.watch.marks ? marks : FeedMarks());
    mirror.watch.since = (*feed)->cursor();
  }
  co_return Outcome<void>();
}

class CopyRun {
 public:
  explicit CopyRun(std::uint64_t seed) : random_(seed), cluster_(seed) {
    cluster_.watched = true;
    REQUIRE(cluster_.create(shards_).has_value());
    while (keys_.size() < key_count) {
      Txn txn;
      for (int i = 0; i < 50; ++i)
        txn.then.push_back({Operation::Kind::put, keys_.emplace_back(new_key())});
      commit(txn);
    }
    for (const bool marks : {false, true, true})
      mirrors_.push_back({{.since = "0", .values = random_.one_in(2), .marks = marks}});
  }

  std::vector<std::string> run() {
    const std::uint64_t doubling_round = random_.below(3);
    for (std::uint64_t round = 0; round < 7; ++round) {
      if (round == doubling_round) double_shards();
      if (random_.one_in(3)) restart_node();
      for (auto renames = random_.below(20); renames > 0; --renames) rename_keys();
      read_all(true);
    }
    cluster_.sim.scheduler().run_for(15s);
    for (int round = 0; round < 20; ++round) read_all(false);
    std::vector<std::string> violations;
    for (const Mirror& mirror : mirrors_) {
      violations.insert(violations.end(), mirror.violations.begin(), mirror.violations.end());
      if (mirror.copy != stored_) violations.emplace_back("a mirror differs from the bucket");
      if (mirror.watch.marks && (mirror.listed != 1 || mirror.resolved == 0))
        violations.emplace_back("a mark is missing or repeated");
    }
    return violations;
  }

 private:
  std::string new_key() { return std::to_string(random_.next()); }

  void commit(const Txn& txn) {
    Outcome<TxnResult> result = cluster_.execute_txn(cluster_.any(), txn);
    for (int retries = 0; !result && retries < 10; ++retries)
      result = cluster_.execute_txn(cluster_.any(), txn);
    REQUIRE(result.has_value());
    for (std::size_t i = 0; i < txn.then.size(); ++i) {
      if (txn.then[i].kind == Operation::Kind::put)
        stored_[txn.then[i].key] = result->results.at(i).value.etag;
      else
        stored_.erase(txn.then[i].key);
    }
  }

  void rename_keys() {
    Txn txn;
    const std::size_t first = random_.below(100);  // so that new keys are renamed too
    for (std::size_t at = first; at < first + 3; ++at) {
      txn.then.push_back({Operation::Kind::remove, std::exchange(keys_[at], new_key())});
      txn.then.push_back({Operation::Kind::put, keys_[at]});
    }
    commit(txn);
  }

  /// Connects each mirror once, to any node.
  void read_all(bool while_writing) {
    for (Mirror& mirror : mirrors_) {
      const NodeId at = cluster_.any();
      sim::SimWorld& world = cluster_.sim.machine(at).world();
      auto reading = read_feed(cluster_.sim.node(at).strong(0), world.loop(0).clock(), mirror,
                               1 + random_.below(2));
      const auto ended = sim::start(cluster_.sim.scheduler(), world.life(), std::move(reading));
      for (int i = 0; while_writing && i < 20 && !ended->has_value(); ++i) rename_keys();
      REQUIRE(cluster_.sim.wait(1min, [&ended] { return ended->has_value(); }));
      const Outcome<void>& outcome = ended->value();
      if (!outcome && !outcome.error().retryable())
        mirror.violations.push_back(outcome.error().detail);
    }
  }

  void double_shards() {
    cluster::SetBucket set{"s", cluster_.sim.node(cluster_.any()).metadata().view()->bucket("s")};
    set.properties.shards = 2 * shards_;
    REQUIRE(cluster_.sim.carry_out(cluster_.any(), set, 20s).has_value());
  }

  void restart_node() {
    const NodeId victim = cluster_.any();
    cluster_.sim.kill(victim);
    read_all(true);
    cluster_.sim.start(victim);
    REQUIRE(cluster_.sim.wait(30s, [&] { return cluster_.sim.ready(victim); }));
  }

  SeededRandom random_;
  const unsigned shards_ = 1U << random_.below(3);
  std::vector<Mirror> mirrors_;  // outlive the cluster's tasks
  ShardCluster cluster_;
  std::vector<std::string> keys_;
  Etags stored_;
};

TEST_CASE("a first copy of several pages is whole at every resolved stamp", "[first-copy]") {
  Seeds seeds(8, 3);
  for (const std::uint64_t seed : seeds) {
    CAPTURE(seed);
    seeds.report(seed, CopyRun(seed).run());
  }
}

}  // namespace ouro::strong::first_copy_test
