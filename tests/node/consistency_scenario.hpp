// Draws the cluster, workloads and longer faults of one run of consistency_sim_test.cpp.
#pragma once

#include "base/hash.hpp"
#include "tests/consistency/campaign.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/strong_phases.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace ouro::node::consistency_sim_test {

using consistency::CampaignOptions;

/// One run in so many begins with an outage.
enum class Outages : std::uint8_t { always = 1, rarely = 25 };

/// The choices of a run that are made before it begins.
struct Scenario {
  SimClusterOptions cluster{.random_value_files = true};
  CampaignOptions work;
  std::uint64_t variant = 0;  ///< Each test case has other outages and phases, in other seeds.
  bool changing = false;
  bool has_outage = false;
  std::optional<StrongPhase> phase;
  bool raises_level = false;  ///< To the highest, in a cluster that was upgraded.
  bool begins_with_watch = true;
  bool clock_faults = true;
  bool begins_steady = false;  ///< The nodes have run long enough to trust their clocks.
  unsigned doublings = 0;

  bool runs(const char* workload) const {
    return std::ranges::find(work.workloads, workload) != work.workloads.end();
  }
};

inline std::optional<StrongPhase> draw_phase(const Scenario& scenario, Random& random) {
  if (scenario.runs("ttl") && random.one_in(2)) return StrongPhase::blackout;
  if (scenario.runs("leases") && scenario.cluster.nodes >= 4 && scenario.work.shards > 1)
    return StrongPhase::shard_outage;
  // These workloads run fewer seeds by default.
  const bool often = scenario.runs("leases") || scenario.runs("ranges") || scenario.runs("ttl");
  const std::uint64_t choice = random.below(often ? 24 : 48);
  if (choice < 2) return StrongPhase::rolling_restart;
  if (choice < 4) return StrongPhase::full_disks;
  return choice == 4 ? std::optional(StrongPhase::blackout) : std::nullopt;
}

inline unsigned draw_doublings(const Scenario& scenario, Random& random) {
  constexpr unsigned grown_shards_max = 16;
  auto doublings = static_cast<unsigned>(random.below(4));
  while (doublings > 0 && scenario.work.shards << doublings > grown_shards_max) --doublings;
  return doublings;
}

inline Scenario draw_scenario(std::uint64_t seed, Random& shape, Scenario scenario,
                              Outages outages) {
  CampaignOptions& work = scenario.work;
  scenario.cluster.nodes =
      static_cast<unsigned>(scenario.changing ? 3 + shape.below(2) : 1 + shape.below(5));
  scenario.cluster.loops = 1 + shape.below(3);
  work.shards = 1U << shape.below(4);
  work.seed = shape.next();
  scenario.variant = hash64(work.workloads.front(), work.clients);
  scenario.has_outage = (seed + scenario.variant) % static_cast<unsigned>(outages) == 0;
  if (scenario.has_outage) work.shards <<= shape.below(4);

  SeededRandom random(work.seed ^ scenario.variant);
  // More at once would make each run slower without testing anything further.
  while (scenario.changing && work.workloads.size() > 5)
    work.workloads.erase(work.workloads.begin() +
                         static_cast<std::ptrdiff_t>(random.below(work.workloads.size())));
  // The pages of fewer shards have no outlines.
  if (scenario.runs("pages") && !scenario.changing) work.shards = std::max(work.shards, 8U);
  scenario.cluster.founded_at_level_1 = random.one_in(5);
  if (!scenario.changing && !scenario.has_outage) {
    scenario.phase = draw_phase(scenario, random);
    scenario.raises_level = scenario.cluster.founded_at_level_1;
    scenario.begins_with_watch = !(scenario.runs("watch") && random.one_in(3));
  }
  if (scenario.runs("ttl")) {
    scenario.clock_faults = random.one_in(2);
    scenario.begins_steady = random.one_in(5);
  }
  scenario.doublings = draw_doublings(scenario, random);
  if (scenario.doublings > 0 && random.one_in(3) && !work.has_tables())
    work.workloads.emplace_back("residents");
  // Rarely, because such a run takes several times as long.
  if (scenario.doublings == 0 && !scenario.phase && random.one_in(16))
    work.shards = 16U << random.below(3);
  if (scenario.phase == StrongPhase::full_disks)
    scenario.cluster.configure = configure_for_full_disks;
  return scenario;
}

}  // namespace ouro::node::consistency_sim_test
