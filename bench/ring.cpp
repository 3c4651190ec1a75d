// How even replicas lie and how few of them move when nodes come and go: the planner next to other
// ways to place them. `ring` prints a table, `ring --json` the worst that was seen.
#include "bench/ring_peers.hpp"
#include "ring/planner.hpp"
#include "ring/planner/move_bound.hpp"
#include "ring/planner/walks.hpp"
#include "tests/ring/planner_case.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::ring {
namespace {

constexpr std::uint32_t arcs = 256;
constexpr unsigned n = 3;
constexpr unsigned nodes_first = 3;
constexpr unsigned nodes_last = 16;
// Of random changes, for each kind of cluster.
constexpr std::uint64_t sequences = 10;

/// Plans one change after the other and keeps the worst.
struct Worst {
  Score score;
  int plans = 0;
  double load_bar = 0;  // of Quality
  double primaries_bar = 0;
  double seconds = 0;  // of the processor

  Plan plan(PlanRequest request) {
    request.even_spacing = true;
    const std::clock_t start = std::clock();
    Plan plan = *make_plan(request);
    seconds = std::max(seconds, static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
    ++plans;
    const Quality quality = measure(request, plan.owners);
    score.max_over_ideal = std::max(score.max_over_ideal, quality.max_over_ideal);
    if (!quality.lists_complete) ++score.short_lists;
    load_bar = std::max(load_bar, quality.load_bar);
    primaries_bar = std::max(primaries_bar, quality.primaries_bar);
    if (!request.owners.empty()) {
      const Problem problem = problem_of(request);
      const std::int64_t least =
          std::max<std::int64_t>(least_by_walk(problem, least_moves(problem)), 1);
      score.moves_over_bound = std::max(
          score.moves_over_bound, static_cast<double>(quality.moved) / static_cast<double>(least));
    }
    return plan;
  }
};

// Nodes join a cluster of equal nodes until there are 16, then the oldest leave until 3 are left.
Score ours() {
  Worst worst;
  PlanRequest request;
  request.arc_count = arcs;
  request.n = n;
  for (unsigned step = nodes_first; step <= 2 * nodes_last - nodes_first; ++step) {
    request.today = std::exchange(request.members, {});
    const unsigned gone = step > nodes_last ? step - nodes_last : 0;
    for (unsigned i = gone; i < std::min(step, nodes_last); ++i)
      request.members.push_back({NodeId(i + 1), "", 1});
    request.owners = worst.plan(request).owners;
  }
  return worst.score;
}

Worst random_changes(const CaseLimits& limits) {
  Worst worst;
  for (std::uint64_t seed = 1; seed <= sequences; ++seed) {
    RandomChanges changes(seed, limits);
    for (int step = 0; step < 4; ++step) changes.accept(worst.plan(changes.request()));
  }
  return worst;
}

// 100 nodes on 4,096 arcs: one joins, one leaves, one gets another weight, one another zone.
Worst largest(unsigned replicas) {
  Worst worst;
  PlanRequest request;
  request.arc_count = 4096;
  request.n = replicas;
  for (unsigned i = 0; i < 100; ++i)
    request.members.push_back(
        {NodeId(i + 1), std::string(1, static_cast<char>('a' + i % 8)), 1 + i % 16});
  const auto change = [&](auto&& to_members) {
    request.owners = worst.plan(request).owners;
    request.today = request.members;
    to_members(request.members);
  };
  change([](auto& members) { members.push_back({NodeId(101), "a", 8}); });
  change([](auto& members) { members.erase(members.begin()); });
  change([](auto& members) { members[50].weight = 16; });
  change([](auto& members) { members[50].zone = "a"; });
  worst.plan(request);
  return worst;
}

void print_peers(const std::vector<std::pair<const char*, Score>>& scores) {
  std::printf("%-28s %14s %16s %12s\n", "3 to 16 equal nodes, N=3", "max/ideal", "moves/bound",
              "short lists");
  for (const auto& [name, score] : scores)
    std::printf("%-28s %14.3f %16.3f %12u\n", name, score.max_over_ideal, score.moves_over_bound,
                score.short_lists);
  std::fflush(stdout);
}

nlohmann::json to_json(const Score& score) {
  nlohmann::json result{{"max_over_ideal", score.max_over_ideal},
                        {"short_lists", score.short_lists}};
  if (score.moves_over_bound > 0) result["moves_over_bound"] = score.moves_over_bound;
  return result;
}

void print(const char* name, const Worst& worst) {
  std::printf("%-28s %6d %9.2f %14.2f %12.3f %7.2fs\n", name, worst.plans, worst.load_bar,
              worst.primaries_bar, worst.score.moves_over_bound, worst.seconds);
  std::fflush(stdout);
}

nlohmann::json to_json(const Worst& worst) {
  return {{"plans", worst.plans},
          {"load_over_bar", worst.load_bar},
          {"primaries_over_bar", worst.primaries_bar},
          {"moves_over_bound", worst.score.moves_over_bound},
          {"slowest_s", worst.seconds}};
}

nlohmann::json usable_loops(bool prints) {
  if (prints) std::printf("\nUsable loops of 8, grown from 3 to 12 nodes\n");
  nlohmann::json rows;
  for (const unsigned zones : {1U, 3U}) {
    for (const unsigned step : {1U, 3U, 9U}) {
      const double spaced = usable_loops_after_growth(zones, step, true);
      const double plain = usable_loops_after_growth(zones, step, false);
      rows.push_back({{"zones", zones}, {"step", step}, {"spaced", spaced}, {"plain", plain}});
      if (prints)
        std::printf("zones: %u, nodes at a time: %u  %.1f (%.1f without even spacing)\n", zones,
                    step, spaced, plain);
    }
  }
  return rows;
}

}  // namespace

int run(bool json) {
  const std::vector<std::pair<const char*, Score>> scores{
      {"ours", ours()},
      {"random_vnodes_16", random_vnodes(16, nodes_first, nodes_last, n)},
      {"random_vnodes_256", random_vnodes(256, nodes_first, nodes_last, n)},
      {"jump_hash", jump_hash(arcs, nodes_first, nodes_last, n)},
      {"riak_claim_32_arcs_4_to_5", riak_published({6, 6, 6, 8, 6})},
      {"riak_diagonal_16_arcs_5", riak_diagonal(16, 5, n)},
      {"riak_diagonal_512_arcs_3", riak_diagonal(512, 3, n)},
      {"riak_diagonal_512_arcs_13", riak_diagonal(512, 13, 4)}};
  nlohmann::json result;
  for (const auto& [name, score] : scores) result[name] = to_json(score);
  if (!json) {
    print_peers(scores);
    std::printf("\n%-28s %6s %9s %14s %12s %8s\n", "2 to 100 nodes, any change", "plans",
                "load/bar", "primaries/bar", "moves/bound", "slowest");
  }
  const auto tell = [&](const char* name, const Worst& worst) {
    if (!json) print(name, worst);
    result["random_changes"][name] = to_json(worst);
  };
  tell("equal nodes", random_changes({}));
  tell("weights", random_changes({.weight_max = 16}));
  tell("zones", random_changes({.zones_max = 8}));
  tell("zones and weights", random_changes({.zones_max = 8, .weight_max = 16}));
  tell("100 nodes, 4096 arcs, N=3", largest(3));
  tell("100 nodes, 4096 arcs, N=5", largest(5));
  result["usable_loops"] = usable_loops(!json);
  if (json) std::printf("%s\n", result.dump(2).c_str());
  return 0;
}

}  // namespace ouro::ring

int main(int argc, char** argv) {
  const bool json = argc > 1 && std::string_view(argv[1]) == "--json";
  return ouro::ring::run(json);
}
