#include "ring/planner/settle.hpp"

#include "ring/planner/bargain.hpp"
#include "ring/planner/draft.hpp"
#include "ring/planner/move_bound.hpp"
#include "ring/planner/search.hpp"
#include "ring/planner/seed.hpp"
#include "ring/planner/walks.hpp"

#include <algorithm>
#include <array>
#include <compare>
#include <limits>
#include <optional>
#include <span>
#include <utility>

namespace ouro::ring {
namespace {

using Owners = std::vector<Seat>;

// Plans of plans, see settle().
constexpr int rounds_max = 3;
// What a load may stray where 2 % are less, in replicas.
constexpr std::size_t one_replica = 1;
constexpr std::size_t two_replicas = 2;
// Of a search. On small rings a step is cheap, and tables as good as they should be are rare.
constexpr std::array passes{1, 3, 5};
constexpr std::array short_pass{1};
constexpr std::array long_pass{10};
constexpr std::uint32_t few_arcs = 256;
constexpr std::uint32_t some_arcs = 1024;
// Of searches for a table within 2 %, on rings where a search is cheap enough to try it so often.
constexpr std::uint64_t attempts_max = 10;
constexpr std::uint32_t arcs_to_attempt = 512;
// Of searches from rings that move few replicas, and of lists followed to find such rings: half a
// second's work.
constexpr std::uint64_t refinements_max = 24;
constexpr std::int64_t bargain_work = 8'000'000;
// Of searches for few moves on large rings. A plan of 4096 arcs shall take less than five seconds.
constexpr int savings = 2;
constexpr int last_savings = 20;  // where the plan would else miss a bar
constexpr std::int64_t steps_to_save = 200'000;
// Prices of uneven spacing. Searches with these come first, and count only if they meet the bars.
constexpr std::array skew_costs{256, 32};
constexpr std::uint64_t spaced_attempts = 3;
constexpr std::array spaced_passes{1, 2};
// Edges of a network whose flow takes well below a second.
constexpr std::size_t edges_max = std::size_t{1} << 20;

// The most replicas within 2 % of the ideal, or the next whole number above it.
std::int64_t most(std::int64_t ideal) {
  return std::max(ideal + ideal / 50, ideal + replica_parts - 1) / replica_parts;
}

// How far a table is from loads within a vnode, and so from one that may stay.
std::int64_t beyond_a_vnode(Problem problem, const Draft& draft) {
  problem.coarse = problem.length;
  return beyond_bars(problem, draft);
}

// The variants of `problem` that prefer even spacing, if it is wanted.
std::vector<Problem> with_spacing(const Problem& problem) {
  std::vector<Problem> variants;
  if (!problem.even_spacing) return variants;
  for (const int cost : skew_costs) {
    Problem& variant = variants.emplace_back(problem);
    variant.skew_cost = cost;
    variant.walk_cost = std::int64_t{8} * cost;
    variant.move_cost = 4 * move_price;  // or the search would pay for spacing with moves
  }
  return variants;
}

/// Less is better.
struct Rank {
  bool misses = true;       ///< A bar.
  std::int64_t beyond = 0;  ///< How far from loads within a vnode.
  std::int64_t moved = 0;

  auto operator<=>(const Rank&) const = default;
};

class Settling {
 public:
  Settling(const Problem& problem, bool changed)
      : problem_(problem),
        changed_(changed),
        zones_matter_(problem.zones > 1 && problem.length > 1) {
    if (!problem.old_owners.empty()) least_moves_ = least();
  }

  Owners run() {
    set_coarse(problem_, changed_ ? two_replicas : problem_.length);
    if (all_own(problem_.old_owners) && consider(problem_.old_owners)) return *best_;
    if (std::optional<Owners> even = most_even()) return *std::move(even);
    if (one_replica_matters() && look(one_replica, passes)) return *best_;
    if (problem_.arcs > some_arcs) {
      look(two_replicas, short_pass);
      if (!save_moves(two_replicas, savings) && !save_moves(problem_.length, savings))
        save_moves(problem_.length, last_savings);
      return *best_;
    }
    if (look(two_replicas, passes) || bargain()) return *best_;
    if (problem_.arcs <= few_arcs && look(two_replicas, long_pass)) return *best_;
    for (std::size_t coarse = two_replicas + 1; coarse <= problem_.length; ++coarse)
      if (look(coarse, passes)) return *best_;
    for (int i = 0; i < 2; ++i)
      if (look(problem_.length, long_pass)) break;
    return *best_;
  }

 private:
  std::int64_t least() const {
    const bool quick = !zones_matter_ || problem_.arcs * problem_.zone_of.size() > edges_max;
    return least_by_walk(problem_, quick ? least_arrivals(problem_) : least_moves(problem_));
  }

  // Whether all owners are members, and every member owns an arc.
  bool all_own(const Owners& owners) const {
    std::vector<bool> owns(problem_.zone_of.size());
    for (const Seat owner : owners) {
      if (owner == nobody) return false;
      owns[owner] = true;
    }
    return std::ranges::find(owns, false) == owns.end();
  }

  // Without zones the owner of an arc is on the lists of that arc and of those before it, `length`
  // at least. A node whose weight asks for less than that has more.
  bool possible(std::size_t coarse) const {
    return problem_.zones > 1 || std::ranges::all_of(problem_.replicas, [&](const Goal& goal) {
             return goal.ideal() + static_cast<std::int64_t>(coarse) * replica_parts >=
                    static_cast<std::int64_t>(problem_.length) * replica_parts;
           });
  }

  // Is it worth it to try for loads within one replica? With zones hardly ever: they leave too
  // little choice.
  bool one_replica_matters() const {
    return problem_.length > 1 && problem_.zones == 1 &&
           std::ranges::any_of(problem_.replicas, [](const Goal& goal) {
             return goal.ideal() / 50 < std::int64_t{two_replicas} * replica_parts;
           });
  }

  // So many moves are at most `percent` of the least.
  std::int64_t moves(std::int64_t percent) const {
    if (problem_.old_owners.empty()) return std::numeric_limits<std::int64_t>::max();
    return least_moves_ * percent / 100;
  }

  // The moves that a better table is worth.
  std::int64_t percent() const { return zones_matter_ ? 110 : 105; }
  std::int64_t moves_most() const { return moves(percent()); }
  // To look further would hardly save any.
  std::int64_t moves_enough() const { return moves(103); }

  // Searches for loads that stray `coarse` replicas at most. Whether the table will do.
  bool look(std::size_t coarse, std::span<const int> lengths) {
    if (!possible(coarse)) return false;
    set_coarse(problem_, coarse);
    const auto brief = std::span<const int>(spaced_passes).first(lengths.size() > 1 ? 2 : 1);
    for (const Problem& spaced : with_spacing(problem_)) {
      Owners found = search(spaced, first_draft(spaced), {brief, moves_enough(), seed_});
      if (meets_bars(Draft(problem_, found))) return consider(std::move(found));
    }
    return consider(search(problem_, first_draft(problem_), {lengths, moves_enough(), seed_++}));
  }

  // For large rings, of which only a small part changes. Moves are dear, or the search would give
  // them away for loads that are nearer to their ideals than they need to be.
  bool save_moves(std::size_t coarse, int searches) {
    if (!possible(coarse)) return false;
    set_coarse(problem_, coarse);
    if (best_) consider(*best_);
    Problem firm = problem_;
    firm.move_cost = 4 * move_price;
    Problem soft = firm;
    for (Goal& goal : soft.replicas) goal.soften();
    const Owners start = first_draft(problem_);
    for (int i = 0; i < searches && (best_rank_.misses || best_rank_.moved > moves_enough()); ++i) {
      Owners found = search_near_arrivals(soft, start, steps_to_save, seed_++);
      consider(search_near_arrivals(firm, std::move(found), steps_to_save, seed_++));
    }
    return !best_rank_.misses;
  }

  // Looks near rings that move few replicas and are nearly even, until one is found that will do,
  // or it is certain that none moves so much less than the best so far.
  bool bargain() {
    if (problem_.old_owners.empty()) return false;
    set_coarse(problem_, problem_.length);
    Bargain bargain(problem_, bargain_work);
    for (std::uint64_t seed = 0; seed < refinements_max;) {
      // If none moves so few the best so far will do. But not all at once: there are too many rings
      // that move more than they must.
      const std::int64_t worth_it = (best_rank_.moved * 100 - 1) / percent();
      const std::int64_t most =
          std::clamp(worth_it, least_moves_, least_moves_ + least_moves_ / 16);
      const Walks::Answer answer = bargain.look(most);
      if (answer == Walks::Answer::too_many) return false;
      if (answer == Walks::Answer::none) {
        least_moves_ = most + 1;
        if (best_rank_.beyond == 0 && best_rank_.moved <= moves_most()) return true;
        continue;
      }
      const Owners& start = bargain.round().owners;
      if (all_own(start) && consider(refine(problem_, start, seed))) return true;
      ++seed;
    }
    return false;
  }

  bool meets_bars(const Draft& draft) const {
    return beyond_bars(problem_, draft) == 0 && draft.moved() <= moves_most();
  }

  // Keeps the better of this table and the best so far.
  bool consider(Owners owners) {
    const Draft draft(problem_, owners);
    const bool will_do = meets_bars(draft);
    const Rank rank{!will_do, beyond_a_vnode(problem_, draft), draft.moved()};
    if (!best_ || rank < best_rank_) {
      best_ = std::move(owners);
      best_rank_ = rank;
    }
    return will_do;
  }

  // No load above 2 % or the next whole number. With few arcs for each node such tables are rare
  // and far apart.
  std::optional<Owners> most_even() const {
    if (problem_.length < 2 || problem_.zones > 1 || problem_.arcs > arcs_to_attempt ||
        !possible(one_replica))
      return std::nullopt;
    Problem problem = problem_;
    problem.coarse = one_replica;
    for (Goal& goal : problem.replicas) {
      const std::int64_t ideal = goal.ideal();
      const std::int64_t over = most(ideal) * replica_parts - ideal;
      goal =
          Goal(ideal, std::max(over, replica_parts / 16), std::max(ideal / 30, 2 * replica_parts));
    }
    for (const Problem& spaced : with_spacing(problem))
      if (std::optional<Owners> found = attempt_most_even(spaced, spaced_attempts)) return found;
    return attempt_most_even(problem, attempts_max);
  }

  std::optional<Owners> attempt_most_even(const Problem& problem, std::uint64_t attempts) const {
    const Owners start = first_draft(problem);
    for (std::uint64_t seed = 0; seed < attempts; ++seed) {
      Owners found = attempt(problem, start, seed);
      const Draft draft(problem, found);
      bool within = beyond_bars(problem, draft) == 0 && draft.moved() <= moves_most();
      for (std::size_t i = 0; i < problem.replicas.size(); ++i)
        within =
            within && draft.replicas(static_cast<Seat>(i)) <= most(problem.replicas[i].ideal());
      if (within) return found;
    }
    return std::nullopt;
  }

  Problem problem_;
  bool changed_;
  bool zones_matter_;
  std::int64_t least_moves_ = 0;
  std::uint64_t seed_ = 0;
  std::optional<Owners> best_;
  Rank best_rank_;
};

// From now on `owners` is the table of today. Whether it was another.
bool take_as_today(Problem& problem, const Owners& owners) {
  if (problem.old_owners == owners) return false;
  const Draft draft(problem, owners);
  problem.old_owners = owners;
  problem.old_length = problem.length;
  problem.old_lists.clear();
  for (std::uint32_t arc = 0; arc < problem.arcs; ++arc)
    problem.old_lists.insert(problem.old_lists.end(), draft.list(arc).begin(),
                             draft.list(arc).end());
  return true;
}

}  // namespace

std::vector<Seat> settle(Problem problem, bool changed) {
  Owners owners = Settling(problem, changed).run();
  // Where the loads get no nearer than that, plans are made of the plan until nothing changes.
  for (int round = 1; round < rounds_max; ++round) {
    if (beyond_a_vnode(problem, Draft(problem, owners)) == 0) break;
    if (!take_as_today(problem, owners)) break;
    owners = Settling(problem, false).run();
  }
  return owners;
}

}  // namespace ouro::ring
