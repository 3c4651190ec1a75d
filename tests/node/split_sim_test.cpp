// Faults that are aimed at one stage of a shard's split, under the workloads of tests/consistency.
// A split takes milliseconds, so the random faults of consistency_sim_test.cpp rarely hit one.
#include "cluster/state/view.hpp"
#include "sim/run.hpp"
#include "strong/report.hpp"
#include "tests/consistency/campaign.hpp"
#include "tests/node/check_log.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <array>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node::split_sim_test {
namespace {

using namespace std::chrono_literals;
using consistency::Campaign;
using consistency::CampaignOptions;
using strong::SplitStage;

struct Stage {
  SplitStage stage;
  const char* name;
};
constexpr std::array stages{
    Stage{SplitStage::copy, "copy"}, Stage{SplitStage::transactions, "gate"},
    Stage{SplitStage::child, "wait for the child"}, Stage{SplitStage::cleanup, "cleanup"}};

std::string fault_in(const Stage& stage) { return std::string("a fault in the ") + stage.name; }

SimClusterOptions cluster_of(unsigned nodes, Random& random) {
  return {.nodes = nodes, .loops = 1 + random.below(2), .random_value_files = true};
}

/// One run. The workloads go on from its construction until stop_load().
class SplitRun {
 public:
  SplitRun(std::uint64_t seed, unsigned nodes, CampaignOptions work)
      : seed_(seed),
        random_(seed),
        work_(std::move(work)),
        cluster_(seed, cluster_of(nodes, random_)),
        campaign_(transport_, work_) {
    campaign_.facts().wall_origin = cluster_.clock().wall() - transport_.elapsed() / 1us;
    campaign_.facts().clocks_were_right = [] { return true; };
    transport_.complete(campaign_.prepare());
    slow_links();
    load_ = transport_.start(campaign_.run_while([this] { return loads_; }));
    cluster_.scheduler().run_for(2s);
  }

  /// Doubles the bucket, and stops or cuts off one side of a split in `stage`.
  void interrupt_doubling(const Stage& stage) {
    if (const std::optional<Split> split = begin_doubling(stage)) interrupt(*split);
    transport_.complete(campaign_.finish_growth());
  }

  /// Doubles the bucket, and destroys the majority of one side of a split in `stage`.
  void recover_during_doubling(const Stage& stage) {
    const std::optional<Split> split = begin_doubling(stage);
    if (!split) return;
    std::vector<NodeId> lost = random_.one_in(2) ? split->parent : split->child;
    lost.erase(lost.begin() + static_cast<std::ptrdiff_t>(random_.below(lost.size())));
    std::ranges::sort(lost);
    for (const NodeId node : lost) {
      note("lose", node);
      cluster_.kill(node);
    }
    cluster_.scheduler().run_for(3s * random_.below(2));
    stop_load();
    cluster_.scheduler().run_for(10s);
    campaign_.facts().lost_writes = true;
    const auto declared =
        cluster_.carry_out(cluster_.serving().front(), cluster::ForgetLost{lost, true}, 20s);
    if (!declared) return log_.report("nodes are declared lost", declared.error().message);
    cluster_.scheduler().run_for(3s);
    transport_.complete(campaign_.recover());
    note("recovered");
  }

  CheckCounts finish(Seeds& seeds) {
    stop_load();
    transport_.complete(campaign_.finish_growth());
    transport_.complete(campaign_.verify());
    std::vector<std::string> violations = campaign_.violations();
    violations.insert(violations.end(), log_.violations().begin(), log_.violations().end());
    for (const auto& [name, steps] : campaign_.steps())
      note(name + ": " + std::to_string(steps.acknowledged) + " of " +
           std::to_string(steps.attempted));
    seeds.report(seed_, violations, story_);
    CheckCounts counts = log_.counts();
    counts += CheckCounts{campaign_.checks()};
    return counts;
  }

 private:
  /// The voters of both shards, the leader or preferred leader first.
  struct Split {
    std::vector<NodeId> parent, child;
  };

  void note(const std::string& what) {
    story_.push_back(simulated_time(cluster_.clock().now()) + " " + what);
  }
  void note(const std::string& what, NodeId node) {
    note(what + " " + std::to_string(to_integer(node)));
  }

  /// Stretches the stages, so that more requests overlap them.
  void slow_links() {
    for (const NodeId one : cluster_.nodes())
      for (const NodeId other : cluster_.nodes())
        if (one < other)
          cluster_.network().set_round_trip(one, other, 4ms + 1ms * random_.below(16));
  }

  void stop_load() {
    loads_ = false;
    transport_.await(load_);
  }

  const cluster::StrongBucket& bucket_at(NodeId node) {
    view_ = cluster_.node(node).metadata().view();
    return view_->parts().strong.at(work_.bucket);
  }

  std::optional<Split> split_in(const Stage& stage) {
    for (const NodeId node : cluster_.serving())
      for (const strong::ReplicaReport& replica : cluster_.node(node).shard_report().replicas) {
        if (replica.split != stage.stage) continue;
        const cluster::StrongBucket& bucket = bucket_at(node);
        if (!bucket.should_split(replica.shard)) continue;
        Split split{bucket.shards[replica.shard].wanted,
                    bucket.shards[replica.shard + bucket.count() / 2].wanted};
        std::ranges::stable_partition(split.parent, [node](NodeId voter) { return voter == node; });
        note("shard " + std::to_string(replica.shard) + " is in the " + stage.name + " on", node);
        return split;
      }
    return std::nullopt;
  }

  /// Nothing if every split passed the stage unseen.
  std::optional<Split> begin_doubling(const Stage& stage) {
    const unsigned wanted = 2 * campaign_.shards();
    transport_.start(campaign_.double_shards());
    for (const Instant end = cluster_.clock().now() + 30s; cluster_.clock().now() < end;) {
      cluster_.scheduler().run_for(1ms + 1us * random_.below(8000));
      if (std::optional<Split> split = split_in(stage)) {
        log_.count(fault_in(stage));
        if (random_.one_in(2)) cluster_.scheduler().run_for(1ms * random_.below(40));
        return split;
      }
      const cluster::StrongBucket& bucket = bucket_at(cluster_.serving().front());
      if (bucket.count() == wanted && !bucket.is_growing()) break;
    }
    return std::nullopt;
  }

  void interrupt(const Split& split) {
    std::vector<NodeId> victims = random_.one_in(3) ? split.child : split.parent;
    if (!random_.one_in(4)) victims.resize(1);
    const std::uint64_t fault = random_.below(4);
    const Duration time = 100ms + 1ms * random_.below(4000);
    for (const NodeId node : victims) {
      note(std::array{"kill", "power loss of", "isolate", "pause"}.at(fault), node);
      if (fault == 0) cluster_.kill(node);
      if (fault == 1) cluster_.power_loss(node, sim::random_crash_policy(random_));
      if (fault == 2) cluster_.network().isolate(node);
      if (fault == 3) cluster_.machine(node).pause(time);
    }
    cluster_.scheduler().run_for(time);
    note("heal");
    cluster_.network().heal();
    slow_links();
    for (const NodeId node : victims)
      if (!cluster_.running(node)) cluster_.start(node);
  }

  const std::uint64_t seed_;
  SeededRandom random_;
  const CampaignOptions work_;
  SimCluster cluster_;
  SimTransport transport_{cluster_};
  Campaign campaign_;
  CheckLog log_{cluster_.clock()};
  std::vector<std::string> story_;
  std::shared_ptr<const cluster::View> view_;  // keeps the result of bucket_at() valid
  bool loads_ = true;
  SimTransport::Running load_;
};

CampaignOptions busy_clients(std::uint64_t seed, std::vector<std::string> workloads) {
  workloads.emplace_back(seed % 11 < 9 ? "residents" : "large residents");
  return {.shards = 1,
          .workloads = std::move(workloads),
          .clients = 2,
          .think_time = 150ms,
          .seed = seed};
}

void check_coverage(const Seeds& seeds, const CheckCounts& checks, const std::string& name) {
  if (seeds.is_replay()) std::cout << checks.summary();
  CHECK(checks.of("a split keeps ETags and values") > 0);
  if (!seeds.suffice_for(name + ": every stage is hit", 12)) return;
  std::vector<std::string> required{"a bucket reaches its shard count", "a split keeps receipts"};
  for (const Stage& stage : stages) required.push_back(fault_in(stage));
  const std::string missing = checks.missing(required);
  CAPTURE(missing);
  CHECK(missing.empty());
}

TEST_CASE("a fault in any stage of a split breaks no guarantee", "[strong-sim][strong-splits]") {
  const std::array transactions{"append", "bank", "register", "cycle", "ranges"};
  const std::array others{"indexes", "unique", "jobs", "leases", "locks", "documents", "ttl"};
  Seeds seeds(25, 7);
  CheckCounts checks;
  for (const std::uint64_t seed : seeds) {
    SplitRun run(seed, 3 + static_cast<unsigned>(seed % 3),
                 busy_clients(seed, {"watch", transactions.at(seed % transactions.size()),
                                     others.at(seed % others.size())}));
    for (unsigned doubling = 0; doubling < 3; ++doubling)
      run.interrupt_doubling(stages.at((seed + doubling) % stages.size()));
    checks += run.finish(seeds);
  }
  check_coverage(seeds, checks, "strong splits");
}

TEST_CASE("a fault in any stage of a split leaves DynamoDB tables exact",
          "[strong-sim][strong-tables]") {
  Seeds seeds(8, 2);
  for (const std::uint64_t seed : seeds) {
    CampaignOptions work = busy_clients(seed, {});
    work.workloads = {"table-counters", "table-indexes", "table-lifecycle"};
    SplitRun run(seed, 3 + static_cast<unsigned>(seed % 3), std::move(work));
    for (unsigned doubling = 0; doubling < 3; ++doubling)
      run.interrupt_doubling(stages.at((seed + doubling) % stages.size()));
    CHECK(run.finish(seeds).of("every increment returns another count") > 0);
  }
}

TEST_CASE("a forced recovery in any stage of a split keeps old keys and exact indexes",
          "[strong-sim][strong-recovery]") {
  Seeds seeds(16, 4);
  CheckCounts checks;
  for (const std::uint64_t seed : seeds) {
    CampaignOptions work = busy_clients(seed, {"indexes", "unique"});
    work.shards <<= seed / stages.size() % 2;
    SplitRun run(seed, 5, std::move(work));
    run.recover_during_doubling(stages.at(seed % stages.size()));
    checks += run.finish(seeds);
  }
  check_coverage(seeds, checks, "strong recovery");
}

}  // namespace
}  // namespace ouro::node::split_sim_test
