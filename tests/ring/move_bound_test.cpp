#include "ring/planner/move_bound.hpp"

#include "base/random.hpp"
#include "ring/planner/bargain.hpp"
#include "ring/planner/draft.hpp"
#include "ring/planner/search.hpp"
#include "ring/planner/walks.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <bit>
#include <optional>
#include <set>
#include <vector>

namespace ouro::ring::move_bound_test {
namespace {

constexpr std::uint32_t arcs = 4;

// A few nodes and a table of today, when some of them were in other zones or not there.
Problem random_problem(SeededRandom& random) {
  const auto count = static_cast<std::uint32_t>(2 + random.below(4));
  const auto zones = static_cast<std::uint32_t>(1 + random.below(4));
  std::vector<Member> today;
  for (std::uint32_t i = 0; i < count; ++i)
    today.push_back({NodeId(i + 1), std::string(1, static_cast<char>('a' + random.below(zones))),
                     static_cast<std::uint32_t>(1 + random.below(3))});
  std::vector<NodeId> owners;
  for (std::uint32_t arc = 0; arc < arcs; ++arc) owners.push_back(today[random.below(count)].id);
  std::vector<Member> members = today;
  for (Member& member : members)
    if (random.one_in(3)) member.zone = "b";
  if (count > 2 && random.one_in(2)) members.pop_back();
  return make_problem(Ring(0, owners, today), members, arcs, 1 + random.below(3));
}

/// Tries all lists for one arc after the other.
class Trial {
 public:
  explicit Trial(const Problem& problem) : problem_(problem), held_(problem.zone_of.size()) {}

  /// -1 if no lists give everybody its ideal load.
  std::int64_t least() {
    try_lists(0, 0);
    return least_.value_or(-1);
  }

 private:
  void try_lists(std::uint32_t arc, std::int64_t moved) {
    if (arc == arcs) {
      if (loads_ideal() && moved < least_.value_or(moved + 1)) least_ = moved;
      return;
    }
    for (std::uint32_t list = 0; list < 1u << held_.size(); ++list) {
      if (!possible(list)) continue;
      for (std::size_t seat = 0; seat < held_.size(); ++seat) held_[seat] += list >> seat & 1;
      try_lists(arc + 1, moved + arrivals(arc, list));
      for (std::size_t seat = 0; seat < held_.size(); ++seat) held_[seat] -= list >> seat & 1;
    }
  }

  // `list` has a bit for each seat on it.
  bool possible(std::uint32_t list) const {
    std::uint32_t zones = 0;
    for (std::size_t seat = 0; seat < held_.size(); ++seat)
      if ((list >> seat & 1) != 0) zones |= 1u << problem_.zone_of[seat];
    return std::popcount(list) == static_cast<int>(problem_.length) &&
           std::popcount(zones) == static_cast<int>(std::min(problem_.length, problem_.zones));
  }

  std::int64_t arrivals(std::uint32_t arc, std::uint32_t list) const {
    std::int64_t count = 0;
    const auto old =
        problem_.old_lists.begin() + static_cast<std::ptrdiff_t>(arc * problem_.old_length);
    for (std::size_t seat = 0; seat < held_.size(); ++seat)
      count += (list >> seat & 1) != 0 &&
               std::find(old, old + static_cast<std::ptrdiff_t>(problem_.old_length), seat) ==
                   old + static_cast<std::ptrdiff_t>(problem_.old_length);
    return count;
  }

  // Ideal loads are rounded to parts.
  bool loads_ideal() const {
    for (std::size_t seat = 0; seat < held_.size(); ++seat)
      if (std::abs(held_[seat] * replica_parts - problem_.replicas[seat].ideal()) >=
          replica_parts - 8)
        return false;
    return true;
  }

  const Problem& problem_;
  std::vector<std::int64_t> held_;
  std::optional<std::int64_t> least_;
};

TEST_CASE("the least moves are those that trying all lists finds") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SeededRandom random(seed);
    const Problem problem = random_problem(random);
    const std::int64_t least = Trial(problem).least();
    CAPTURE(seed, problem.length, problem.zones, problem.zone_of.size());
    CHECK(least >= 0);
    CHECK(least_moves(problem) == least);
    CHECK(least_arrivals(problem) <= least);
  }
}

// The fewest arrivals over all owners of the arcs, or over those that keep to the bars.
std::int64_t least_of_all_rings(const Problem& problem, bool even = false) {
  const std::size_t members = problem.zone_of.size();
  std::int64_t least = arcs * static_cast<std::int64_t>(members);
  std::vector<Seat> owners(arcs);
  for (std::size_t number = 0; number < std::size_t{1} << 2 * arcs; ++number) {
    std::set<Seat> owning;
    for (std::size_t arc = 0; arc < arcs; ++arc) {
      owners[arc] = static_cast<Seat>(number >> 2 * arc & 3);
      owning.insert(owners[arc]);
    }
    if (owning.size() != members || *owning.rbegin() >= members) continue;
    const Draft draft(problem, owners);
    if (even && beyond_bars(problem, draft) > 0) continue;
    least = std::min<std::int64_t>(least, draft.moved());
  }
  return least;
}

TEST_CASE("what walks alone must move is not more than trying all rings finds") {
  int some = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    SeededRandom random(seed);
    const Problem problem = random_problem(random);
    if (problem.zone_of.size() > 4) continue;
    CAPTURE(seed, problem.length, problem.zones, problem.zone_of.size());
    const std::int64_t least = least_of_all_rings(problem);
    CHECK(least_by_walk(problem) <= least);
    some += least_by_walk(problem) == least && least > 0;
  }
  CHECK(some > 100);
}

TEST_CASE("no even ring moves so few replicas, says the bargain only where trying all agrees") {
  int certain = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    SeededRandom random(seed);
    Problem problem = random_problem(random);
    if (problem.zone_of.size() > 4) continue;
    set_coarse(problem, problem.length);
    CAPTURE(seed, problem.length, problem.zones, problem.zone_of.size());
    const std::int64_t least = least_of_all_rings(problem, true);
    Bargain fair(problem, 1'000'000);
    Bargain mean(problem, 1'000'000);
    bool none = false;
    for (int i = 0; i < 20; ++i) {
      CHECK(fair.look(least) != Walks::Answer::none);
      none = none || mean.look(least - 1) == Walks::Answer::none;
    }
    certain += none && least > 0;
  }
  CHECK(certain > 100);
}

// Nodes 1 and 2 are in zone a, 3 in b, 4 in c; then 2 moves to d.
TEST_CASE("a node that changes its zone comes to lists that passed it by, whoever owns the arcs") {
  const std::vector<Member> today{
      {NodeId(1), "a"}, {NodeId(2), "a"}, {NodeId(3), "b"}, {NodeId(4), "c"}};
  std::vector<Member> members = today;
  members[1].zone = "d";
  const Ring before(0, {NodeId(1), NodeId(2), NodeId(3), NodeId(4)}, today);
  const Problem problem = make_problem(before, members, 4, 2);
  CHECK(least_by_walk(problem) == 1);
  CHECK(least_of_all_rings(problem) == 1);
}

}  // namespace
}  // namespace ouro::ring::move_bound_test
