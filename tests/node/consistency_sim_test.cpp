// The workloads of tests/consistency on a strong bucket, while nodes crash and pause, disks lose
// power, networks partition, clocks jump and the topology changes. Some runs begin with an
// outage (tests/node/outage.hpp), on a bucket of up to 64 shards.
//
// OURO_SIM_SEED=N runs that seed alone; OURO_STRONG_COUNT=M runs M seeds of each case from there.
#include "base/hash.hpp"
#include "runtime/coroutine.hpp"
#include "sim/clock_faults.hpp"
#include "tests/consistency/campaign.hpp"
#include "tests/node/operator.hpp"
#include "tests/node/outage.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <iterator>
#include <string>
#include <vector>

namespace ouro::node::consistency_sim_test {
namespace {

using namespace std::chrono_literals;
using consistency::Campaign;
using consistency::CampaignOptions;
using consistency::StepCount;

enum class Topology : bool { fixed, changing };
/// One run in so many begins with an outage.
enum class Outages : std::uint8_t { always = 1, rarely = 25 };

struct Findings {
  std::vector<std::string> violations;
  std::vector<std::string> faults;
  std::map<std::string, StepCount> steps;
  CheckCounts checks;
};

std::uint64_t setting(const char* variable, std::uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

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

Findings simulate(std::uint64_t seed, CampaignOptions work, Topology topology, Outages outages) {
  constexpr Duration fault_time = 20s;
  const bool changing = topology == Topology::changing;
  SeededRandom shape(seed);
  SimClusterOptions options;
  options.nodes = static_cast<unsigned>(changing ? 3 + shape.below(2) : 1 + shape.below(5));
  options.loops = 1 + shape.below(3);
  work.shards = 1U << shape.below(4);
  work.seed = shape.next();
  // Each test case has other outages, in other seeds.
  const std::uint64_t variant = hash64(work.workloads.front(), work.clients);
  const bool has_outage = (seed + variant) % static_cast<unsigned>(outages) == 0;
  if (has_outage) work.shards <<= shape.below(4);
  SimCluster cluster(seed, options);
  SimTransport transport(cluster);
  Campaign campaign(transport, work);
  transport.complete(campaign.prepare());
  CheckLog log(cluster.clock());
  Outage outage(cluster, shape.next() ^ variant, log, work.bucket);
  if (has_outage) outage.run([&](Duration time) { transport.complete(campaign.run(time)); });
  for (std::uint64_t joiners = changing ? 1 + shape.below(2) : 0; joiners > 0; --joiners)
    cluster.add();

  std::vector<sim::WallClock*> clocks;
  for (const NodeId node : cluster.nodes()) clocks.push_back(&cluster.machine(node).wall());
  sim::ClockFaults clock_faults(cluster.scheduler(), clocks, shape.next());
  sim::NemesisOptions trouble;
  trouble.max_down = changing ? 1 : 1 + shape.below(options.nodes);
  trouble.trouble_most = 5s;
  sim::Nemesis nemesis(cluster.scheduler(), cluster.network(), cluster, cluster.nodes(),
                       shape.next(), trouble);
  Operator person(cluster, shape.next());
  if (changing) person.start(fault_time, nemesis);
  transport.complete(campaign.run(fault_time));
  nemesis.heal();
  clock_faults.heal();
  outage.finish();
  const auto settle = [&] {
    return cluster.wait(200s, [&] { return is_settled(cluster, person); });
  };
  bool settled = settle();
  if (person.deeds().lost > 0) {
    // A change waits for a shard that lost its majority before it could report its new voters.
    transport.complete(campaign.recover());
    settled = settle();
  }
  transport.complete(campaign.verify());

  Findings findings{campaign.violations(), outage.faults(), campaign.steps(), log.counts()};
  std::ranges::copy(log.violations(), std::back_inserter(findings.violations));
  std::ranges::copy(nemesis.log(), std::back_inserter(findings.faults));
  if (!settled) findings.violations.emplace_back("a topology change did not end");
  if (!findings.violations.empty()) findings.faults.push_back(shard_status(transport, work.bucket));
  findings.faults.push_back(std::to_string(options.nodes) + " founders, " +
                            std::to_string(options.loops) + " loops, " +
                            std::to_string(work.shards) + " shards");
  return findings;
}

void run_seeds(const CampaignOptions& work, Topology topology, Outages outages = Outages::rarely) {
  const bool replay = std::getenv("OURO_SIM_SEED") != nullptr;
  const std::uint64_t first = setting("OURO_SIM_SEED", 1);
  const std::uint64_t count = setting("OURO_STRONG_COUNT", replay ? 1 : 25);
  std::map<std::string, StepCount> steps;
  CheckCounts checks;
  std::size_t failed = 0;
  for (std::uint64_t seed = first; seed < first + count && failed < 5; ++seed) {
    const Findings findings = simulate(seed, work, topology, outages);
    for (const auto& [name, of_seed] : findings.steps) {
      steps[name].attempted += of_seed.attempted;
      steps[name].acknowledged += of_seed.acknowledged;
    }
    checks += findings.checks;
    std::string report;
    if (count == 1)
      for (const std::string& line : findings.faults) report.append(line).append("\n");
    for (const std::string& line : findings.violations) report.append(line).append("\n");
    INFO("replay with OURO_SIM_SEED=" << seed << ":\n" << report);
    CHECK(findings.violations.empty());
    if (!findings.violations.empty()) ++failed;
  }
  if (replay) std::cout << checks.summary();
  if (count < 25 * static_cast<unsigned>(outages)) return;
  const std::string shortcomings = Outage::shortcomings(checks, true);
  INFO(shortcomings);
  CHECK(shortcomings.empty());
  if (count == 1) return;
  // A cluster that rejects everything has no anomalies either.
  for (const auto& entry : steps) {
    CAPTURE(entry.first, entry.second.attempted);
    CHECK(entry.second.acknowledged * 10 > entry.second.attempted);
  }
}

void run_alone(const char* workload) {
  CampaignOptions work;
  work.workloads = {workload};
  work.clients = 5;
  run_seeds(work, Topology::fixed);
}

TEST_CASE("strong registers are linearizable under faults", "[strong-sim][S-51]") {
  run_alone("register");
}

TEST_CASE("list-append transactions are strictly serializable under faults", "[strong-sim][S-52]") {
  run_alone("append");
}

TEST_CASE("every read of a bank shows its total under faults", "[strong-sim][S-53]") {
  run_alone("bank");
}

TEST_CASE("a ring of keys stays one ring under faults", "[strong-sim][S-54]") {
  run_alone("cycle");
}

TEST_CASE("fenced lock holders lose no update under faults", "[strong-sim][S-62]") {
  run_alone("locks");
}

TEST_CASE("watchers of a strong bucket see each change once under faults", "[strong-sim][S-65]") {
  run_alone("watch");
}

TEST_CASE("strong buckets keep every guarantee through topology changes",
          "[strong-sim][strong-mixed]") {
  CampaignOptions work;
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
