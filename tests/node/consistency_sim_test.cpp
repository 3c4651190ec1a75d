// The workloads of tests/consistency on a strong bucket, while nodes crash and pause, disks lose
// power, networks partition, clocks jump and the topology changes. Some runs begin with an
// outage (tests/node/outage.hpp), on a bucket of up to 64 shards. Some end with a longer fault
// (tests/node/strong_phases.hpp). Some begin at feature level 2, or without watch. In most, the
// bucket grows.
#include "cluster/state/view.hpp"
#include "runtime/coroutine.hpp"
#include "sim/clock_faults.hpp"
#include "sim/run.hpp"
#include "tests/consistency/campaign.hpp"
#include "tests/node/consistency_scenario.hpp"
#include "tests/node/operator.hpp"
#include "tests/node/outage.hpp"
#include "tests/node/saturating_tenant.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/node/strong_phases.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>
#include <iostream>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ouro::node::consistency_sim_test {
namespace {

using namespace std::chrono_literals;
using consistency::Campaign;
using consistency::StepCount;

enum class Topology : bool { fixed, changing };

struct Findings {
  std::vector<std::string> violations;
  std::vector<std::string> faults;
  std::map<std::string, StepCount> steps;
  CheckCounts checks;
};

bool is_settled(SimCluster& cluster, const Operator& person) {
  const auto is_changing = [&cluster](NodeId at) { return cluster.state(at)->change.has_value(); };
  const std::vector<NodeId> serving = cluster.serving();
  return !person.running() && !serving.empty() && std::ranges::none_of(serving, is_changing);
}

/// What `GET /v1/shards/{bucket}` says, for the report of a failed run.
std::string shard_status(SimTransport& transport, const std::string& bucket) {
  std::string status;
  const auto ask = [&]() -> Task<void> {
    for (std::uint64_t node = 0; node < 8 && status.empty(); ++node) {
      consistency::RestRequest request("GET", "/v1/shards/" + bucket);
      const consistency::RestResponse response = co_await transport.send(node, std::move(request));
      status = response.body;
    }
  };
  transport.complete(ask());
  return status;
}

/// Until every founder has seen it.
Task<void> raise_level(SimCluster& cluster, std::uint32_t level) {
  std::set<NodeId> behind(cluster.nodes().begin(), cluster.nodes().end());
  for (std::size_t turn = 0; !behind.empty(); ++turn) {
    if (const std::vector<NodeId> serving = cluster.serving(); !serving.empty()) {
      cluster::CommandBody body = cluster::SetFeatureLevel{level};
      static_cast<void>(
          co_await cluster.ask_to_carry_out(serving[turn % serving.size()], std::move(body), 1s));
    }
    co_await sleep_until(cluster.clock(), cluster.clock().now() + 200ms);
    for (const NodeId node : cluster.serving())
      if (cluster.node(node).metadata().view()->feature_level() >= level) behind.erase(node);
  }
}

/// What an administrator changes while the faults go on.
Task<bool> reconfigure(SimCluster& cluster, Campaign& campaign, const Scenario& scenario) {
  co_await sleep_until(cluster.clock(), cluster.clock().now() + 1ms * (scenario.work.seed % 8000));
  if (scenario.raises_level) co_await raise_level(cluster, feature_level_max);
  if (!scenario.begins_with_watch) co_await campaign.turn_watch_on();
  co_await campaign.grow(scenario.doublings, 10s);
  co_return true;
}

/// One run of a scenario.
class Simulation {
 public:
  Simulation(std::uint64_t seed, Scenario scenario, Random& shape)
      : scenario_(std::move(scenario)),
        shape_(shape),
        cluster_(seed, scenario_.cluster),
        campaign_(transport_, scenario_.work),
        flood_(cluster_, seed + scenario_.variant, log_) {}

  Findings run() {
    prepare();
    Outage outage(cluster_, shape_.next() ^ scenario_.variant, log_, probed().bucket);
    if (scenario_.has_outage)
      outage.run([this](Duration time) { transport_.complete(campaign_.run(time)); });
    faults_ = outage.faults();
    for (std::uint64_t joiners = scenario_.changing ? 1 + shape_.below(2) : 0; joiners > 0;
         --joiners)
      cluster_.add();
    inject_faults();
    outage.finish();
    const auto settle = [this] {
      return cluster_.wait(200s, [this] { return is_settled(cluster_, *operator_); });
    };
    bool settled = settle();
    if (operator_->deeds().lost > 0) {
      // A change waits for a shard that lost its majority before it could report its new voters.
      transport_.complete(campaign_.recover());
      settled = settle();
    }
    if (!settled) log_.report("a topology change ends", "it did not");
    transport_.complete(campaign_.finish_growth());
    transport_.complete(campaign_.verify());
    flood_.verify();
    for (const std::string& failing : cluster_.failing_workers())
      log_.report("background workers recover", failing);
    return findings();
  }

 private:
  /// The bucket that outages and phases probe with native writes, which tables would refuse.
  CampaignOptions probed() const {
    if (scenario_.work.has_tables()) return {.bucket = "probed", .shards = 2, .workloads = {}};
    return {.bucket = scenario_.work.bucket, .shards = campaign_.shards()};
  }

  void prepare() {
    consistency::ClusterFacts& facts = campaign_.facts();
    facts.created_with_watch = scenario_.begins_with_watch;
    facts.wall_origin = cluster_.clock().wall() - transport_.elapsed() / 1us;
    facts.clocks_were_right = [this] { return !clock_faults_ || clock_faults_->log().empty(); };
    if (scenario_.begins_steady) cluster_.scheduler().run_for(130s);
    transport_.complete(campaign_.prepare());
    // After a lost node, only the bucket of the campaign is recovered.
    if (!scenario_.changing) flood_.create_strong_bucket();
    if (scenario_.work.has_tables() && (scenario_.has_outage || scenario_.phase)) {
      Campaign probes(transport_, probed());
      transport_.complete(probes.prepare());
    }
  }

  void inject_faults() {
    constexpr Duration fault_time = 20s;
    std::vector<sim::WallClock*> clocks;
    for (const NodeId node : cluster_.nodes()) clocks.push_back(&cluster_.machine(node).wall());
    clock_faults_.emplace(cluster_.scheduler(), clocks, shape_.next());
    if (!scenario_.clock_faults) clock_faults_->heal();
    sim::NemesisOptions trouble;
    trouble.max_down = scenario_.changing ? 1 : 1 + shape_.below(scenario_.cluster.nodes);
    trouble.trouble_most = 5s;
    // These errors last, and may then expire keys.
    if (scenario_.runs("ttl")) trouble.never = {sim::Trouble::clock};
    nemesis_.emplace(cluster_.scheduler(), cluster_.network(), cluster_, cluster_.nodes(),
                     shape_.next(), trouble);
    operator_.emplace(cluster_, shape_.next());
    if (scenario_.changing) operator_->start(fault_time, *nemesis_);
    const auto reconfigured =
        sim::start(cluster_.scheduler(), sim::outside, reconfigure(cluster_, campaign_, scenario_));
    flood_.start(*nemesis_, fault_time);
    transport_.complete(campaign_.run(fault_time));
    nemesis_->heal();
    flood_.finish();
    std::ranges::copy(nemesis_->log(), std::back_inserter(faults_));
    check(cluster_.wait(5min, [&] { return reconfigured->has_value(); }));
    if (scenario_.phase) run_phase(*scenario_.phase);
    clock_faults_->heal();
    std::ranges::copy(clock_faults_->log(), std::back_inserter(faults_));
    // The nemesis leaves clocks wrong, and these have expiries, which clocks must agree to confirm.
    if (!scenario_.runs("indexes") && !scenario_.runs("unique")) return;
    for (sim::WallClock* const clock : clocks) {
      clock->set_drift(0);
      clock->jump(1us * static_cast<std::int64_t>(cluster_.clock().wall() - clock->now()));
    }
  }

  void run_phase(StrongPhase phase) {
    transport_.complete(campaign_.finish_growth());
    const CampaignOptions work = probed();
    campaign_.facts().disks_were_full = phase == StrongPhase::full_disks;
    bool lasts = true;
    const auto load = transport_.start(campaign_.run_while([&lasts] { return lasts; }));
    const StrongPhaseParts parts{cluster_, log_, work.bucket, work.shards, shape_.next()};
    std::ranges::copy(run_strong_phase(phase, parts), std::back_inserter(faults_));
    lasts = false;
    check(cluster_.wait(5min, [&load] { return load->has_value(); }));
  }

  Findings findings() {
    Findings found{campaign_.violations(), faults_, campaign_.steps(), log_.counts()};
    found.checks += CheckCounts{campaign_.checks()};
    std::ranges::copy(log_.violations(), std::back_inserter(found.violations));
    if (!found.violations.empty())
      found.faults.push_back(shard_status(transport_, scenario_.work.bucket));
    found.faults.push_back(std::to_string(scenario_.cluster.nodes) + " founders, " +
                           std::to_string(scenario_.cluster.loops) + " loops, " +
                           std::to_string(scenario_.work.shards) + " shards, " +
                           std::to_string(scenario_.doublings) + " doublings" +
                           (scenario_.cluster.founded_at_level_1 ? ", upgraded" : "") +
                           (scenario_.raises_level ? " and raised" : ""));
    return found;
  }

  const Scenario scenario_;
  Random& shape_;
  SimCluster cluster_;
  SimTransport transport_{cluster_};
  Campaign campaign_;
  CheckLog log_{cluster_.clock()};
  SaturatingTenant flood_;
  std::optional<sim::ClockFaults> clock_faults_;
  std::optional<sim::Nemesis> nemesis_;
  std::optional<Operator> operator_;
  std::vector<std::string> faults_;
};

Findings simulate(std::uint64_t seed, CampaignOptions work, Topology topology, Outages outages) {
  SeededRandom shape(seed);
  Scenario scenario;
  scenario.work = std::move(work);
  scenario.changing = topology == Topology::changing;
  return Simulation(seed, draw_scenario(seed, shape, std::move(scenario), outages), shape).run();
}

/// The run of a test case if no variable is set.
struct DefaultRun {
  std::uint64_t seeds = 25;
  std::vector<std::string> checks{};  ///< Each must apply in one of these seeds.
};

/// A cluster that rejects everything has no anomalies either. A step that was rarely tried may
/// have met a fault every time, so it counts only in the total.
void check_progress(const std::string& name, const std::map<std::string, StepCount>& steps) {
  constexpr std::size_t attempts_min = 100;
  StepCount all;
  for (const auto& entry : steps) {
    const StepCount& step = entry.second;
    all.attempted += step.attempted;
    all.acknowledged += step.acknowledged;
    CAPTURE(entry.first, step.attempted);
    if (step.attempted >= attempts_min)
      CHECK(step.acknowledged * 10 > step.attempted);
    else
      Seeds::skip(std::string(name).append(": progress of ").append(entry.first),
                  "too few attempts");
  }
  CHECK(all.acknowledged * 10 > all.attempted);
}

void run_seeds(const CampaignOptions& work, Topology topology, Outages outages = Outages::rarely,
               const DefaultRun& usual = {}) {
  Seeds seeds(usual.seeds, 6);
  std::map<std::string, StepCount> steps;
  CheckCounts checks;
  for (const std::uint64_t seed : seeds) {
    const Findings findings = simulate(seed, work, topology, outages);
    for (const auto& [name, of_seed] : findings.steps) {
      steps[name].attempted += of_seed.attempted;
      steps[name].acknowledged += of_seed.acknowledged;
    }
    checks += findings.checks;
    seeds.report(seed, findings.violations, findings.faults);
  }
  if (seeds.is_replay()) std::cout << checks.summary();
  const std::string name = "strong " + work.workloads.front();
  check_progress(name, steps);
  if (seeds.suffice_for(name + ": a bucket grows", outages == Outages::always ? 25 : 10))
    CHECK(checks.of("a bucket reaches its shard count") > 0);
  if (!usual.checks.empty() && seeds.first() == 1 &&
      seeds.suffice_for(name + ": every check applies", usual.seeds)) {
    const std::string missing = checks.missing(usual.checks);
    CAPTURE(missing);
    CHECK(missing.empty());
  }
  if (outages == Outages::always &&
      seeds.suffice_for("strong: every kind of outage is probed", 25)) {
    const std::string shortcomings = Outage::shortcomings(checks, true);
    INFO(shortcomings);
    CHECK(shortcomings.empty());
  }
}

void run_alone(const char* workload, const DefaultRun& usual = {}) {
  CampaignOptions work;
  work.workloads = {workload};
  work.clients = 5;
  run_seeds(work, Topology::fixed, Outages::rarely, usual);
}

TEST_CASE("strong registers are linearizable under faults", "[strong-sim][S-51]") {
  run_alone("register");
}

TEST_CASE("list-append transactions are strictly serializable under faults", "[strong-sim][S-52]") {
  run_alone("append");
}

TEST_CASE("every read of a bank shows its total under faults", "[strong-sim][S-53]") {
  run_alone("bank", {.checks = {"no change follows its resolved stamp",
                                "resolved stamps ascend after the copy"}});
}

TEST_CASE("a ring of keys stays one ring under faults", "[strong-sim][S-54]") {
  run_alone("cycle");
}

TEST_CASE("fenced lock holders lose no update under faults", "[strong-sim][S-62]") {
  run_alone("locks");
}

TEST_CASE("watchers of a strong bucket see each change once under faults", "[strong-sim][S-65]") {
  run_alone(
      "watch",
      {25, {"an event has the value of its ETag", "a watch that was turned on misses no change"}});
}

TEST_CASE("a lease ends as one event under faults", "[strong-sim][S-67]") {
  std::vector<std::string> required{"a lease and its keys last one TTL from a renewal",
                                    "the keys of ended leases get delete events",
                                    "a lease ends in the other shards while one is unavailable"};
  for (const std::string reader : {"GET", "create", "transaction", "range", "page", "snapshot"})
    required.push_back("no " + reader + " shows a key of an ended lease");
  run_alone("leases", {10, required});
}

TEST_CASE("transactions over ranges meet no phantoms under faults", "[strong-sim][S-68]") {
  run_alone("ranges", {10,
                       {"a range admits no phantom", "the ETag of a range names its keys",
                        "a range omits no key", "a range delete counts its keys"}});
}

TEST_CASE("keys expire on time and for good under faults", "[strong-sim][S-69]") {
  run_alone("ttl",
            {10,
             {"an expiry is final", "no key is served after its expiry", "no key expires early",
              "Ouro-Expires states the expiry", "a lease survives an outage of its shard"}});
}

TEST_CASE("patches and operations on fields are atomic under faults",
          "[strong-sim][strong-documents]") {
  run_alone("documents",
            {10,
             {"adds to fields keep the total", "a compare of a field excludes other transactions",
              "an acknowledged patch stays", "a conditional patch creates no key",
              "only a renewal changes the expiry", "a reverse scan descends and omits no key"}});
}

TEST_CASE("indexes that are built online agree with their keys under faults",
          "[strong-sim][strong-indexes]") {
  run_alone("indexes",
            {10,
             {"an index equals a scan", "an index has no stale rows",
              "a query lists its matches once and in order", "a snapshot query shows one cut"}});
}

TEST_CASE("unique values stay unique under faults", "[strong-sim][strong-unique]") {
  run_alone("unique", {10,
                       {"no two keys have a unique value", "a taken value is refused",
                        "a free value is accepted", "every stored value is claimed",
                        "only the build of a unique index fails"}});
}

TEST_CASE("no two workers claim one job under faults", "[strong-sim][strong-jobs]") {
  run_alone("jobs", {10, {"a job is claimed once", "an update reports all that it changed"}});
}

TEST_CASE("pages in several rounds are current and complete under faults",
          "[strong-sim][strong-pages]") {
  run_alone("pages",
            {6,
             {"a list reads one snapshot of a shard", "a query reads one snapshot of a shard",
              "a page has every acknowledged write"}});
}

TEST_CASE("DynamoDB tables stay exact under faults, growth and an SDK's retries",
          "[strong-sim][strong-tables]") {
  const CampaignOptions work{.workloads = {"table-counters", "table-indexes", "table-lifecycle"}};
  run_seeds(work, Topology::fixed, Outages::rarely,
            {10,
             {"a retried increment counts once", "a retried transfer counts once",
              "a repeated token succeeds", "a query of the later index is exact",
              "a query of the local index is exact", "a query of the composite index is exact",
              "an index equals its table", "a recreated table has no old items",
              "a recreated table keeps its items", "a stream has each change once",
              "each old image equals the previous new one"}});
}

TEST_CASE("strong buckets keep every guarantee through topology changes",
          "[strong-sim][strong-mixed]") {
  CampaignOptions work;
  work.workloads.insert(work.workloads.end(), {"leases", "ranges", "ttl", "documents", "indexes",
                                               "unique", "jobs", "pages"});
  work.clients = 2;
  run_seeds(work, Topology::changing);
}

TEST_CASE("requests that reach their quorum succeed during an outage, and watches deliver or fail",
          "[outages]") {
  CampaignOptions work;
  work.clients = 1;
  run_seeds(work, Topology::fixed, Outages::always);
}

}  // namespace
}  // namespace ouro::node::consistency_sim_test
