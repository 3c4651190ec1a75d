#include "ring/planner/search.hpp"

#include "base/random.hpp"
#include "ring/planner/arc_set.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

namespace ouro::ring {
namespace {

// Most a step may make the table worse, at the beginning; it falls to nothing at the end.
constexpr std::int64_t threshold_first = 3000;
constexpr std::int64_t threshold_second = 1200;  // of an attempt's second pass

enum class Aim : std::uint8_t {
  even_loads,  // finds more of the rare tables that are quite even
  all,         // also looks at lists on which somebody arrives: fewer moves
  few_moves,   // looks nowhere else
};

class Search {
 public:
  Search(const Problem& problem, std::vector<Seat> start, std::uint64_t seed, Aim aim)
      : problem_(problem),
        aim_(aim),
        draft_(problem, std::move(start)),
        random_(problem.arcs * 31 + problem.zone_of.size() + seed * 1'000'003),
        changed_(problem.arcs),
        arriving_(problem.arcs),
        best_(draft_.owners().begin(), draft_.owners().end()),
        best_cost_(draft_.cost()) {}

  // One pass, from the best table met.
  void run(std::int64_t steps, std::int64_t threshold = threshold_first) {
    draft_ = Draft(problem_, best_);  // changing arc by arc could leave a seat without any
    for (std::uint32_t arc = 0; arc < problem_.arcs; ++arc) {
      note_owner(arc);
      note_list(arc);
    }
    for (std::int64_t step = 0; step < steps; ++step) {
      threshold_ = threshold * (steps - step) / steps;
      propose();
      if (draft_.cost() >= best_cost_) continue;
      best_cost_ = draft_.cost();
      best_.assign(draft_.owners().begin(), draft_.owners().end());
    }
  }

  const std::vector<Seat>& best() const noexcept { return best_; }

 private:
  std::uint32_t below(std::size_t bound) {
    return static_cast<std::uint32_t>(((random_.next() >> 32) * bound) >> 32);
  }

  void propose() {
    if (aim_ == Aim::few_moves && !arriving_.empty()) return propose_near_arrivals();
    const std::uint32_t kind = below(aim_ == Aim::even_loads ? 8 : 10);
    if (kind >= 8 && !arriving_.empty())
      bring_back();
    else if (kind < 3 && !changed_.empty())
      take_elsewhere();
    else if (kind < 6)
      hand_over();
    else
      swap_two(kind == 6);
  }

  void propose_near_arrivals() {
    const std::uint32_t kind = below(5);
    if (kind == 0) return bring_back();
    if (kind == 1 && !changed_.empty()) return take_elsewhere();
    const std::uint32_t reach = 2 * static_cast<std::uint32_t>(problem_.length);
    const std::uint32_t arc =
        (arriving_[below(arriving_.size())] + below(reach)) & (problem_.arcs - 1);
    const std::uint32_t other = (arc + 1 + below(reach)) & (problem_.arcs - 1);
    if (below(2) == 0) return exchange(arc, other);
    give(arc, draft_.owner(other));
  }

  std::int64_t strain(Seat seat) const {
    return problem_.replicas[seat].strain(draft_.replicas(seat));
  }

  Seat light_seat() {
    auto best = static_cast<Seat>(below(problem_.zone_of.size()));
    for (int i = 0; i < 2; ++i) {
      const auto other = static_cast<Seat>(below(problem_.zone_of.size()));
      if (strain(other) < strain(best)) best = other;
    }
    return best;
  }

  std::uint32_t heavy_arc() {
    std::uint32_t best = below(problem_.arcs);
    for (int i = 0; i < 2; ++i) {
      const std::uint32_t other = below(problem_.arcs);
      if (strain(draft_.owner(other)) > strain(draft_.owner(best))) best = other;
    }
    return best;
  }

  // From `arc` on.
  std::uint32_t next_arc_of(Seat seat, std::uint32_t arc) const {
    while (draft_.owner(arc) != seat) arc = (arc + 1) & (problem_.arcs - 1);
    return arc;
  }

  // One of `some`, from the `first` on, that is not among `others`, or nobody.
  static Seat missing(std::span<const Seat> some, std::span<const Seat> others, std::size_t first) {
    for (std::size_t i = 0; i < some.size(); ++i) {
      const Seat seat = some[(first + i) % some.size()];
      if (seat != nobody && std::ranges::find(others, seat) == others.end()) return seat;
    }
    return nobody;
  }

  // One arc to a node that has little.
  void hand_over() {
    const std::uint32_t arc = heavy_arc();
    give(arc, light_seat());
  }

  void give(std::uint32_t arc, Seat to) {
    const Seat from = draft_.owner(arc);
    if (from == to || draft_.primaries(from) < 2) return;
    begin();
    draft_.set_owner(arc, to);
    settle(arc, arc);
  }

  // Of an arc that moved: back to its old owner, and another arc in its stead.
  void take_elsewhere() {
    const std::uint32_t arc = changed_[below(changed_.size())];
    const Seat taker = draft_.owner(arc);
    const Seat old = problem_.old_owners[arc];
    std::uint32_t other = changed_[below(changed_.size())];
    if (old != nobody) other = below(2) == 0 ? heavy_arc() : next_arc_of(old, below(problem_.arcs));
    const Seat from = draft_.owner(other);
    if (from == taker) return;
    if (old == nobody || from == old) return exchange(arc, other);
    if (draft_.primaries(from) < 2) return;
    begin();
    draft_.set_owner(other, taker);
    draft_.set_owner(arc, old);
    settle(arc, other);
  }

  // To a list on which a node arrives: somebody whom it has lost, in place of that node.
  void bring_back() {
    const std::uint32_t arc = arriving_[below(arriving_.size())];
    const Seat arrives = missing(draft_.list(arc), problem_.old_list(arc), below(problem_.length));
    const Seat lost = missing(problem_.old_list(arc), draft_.list(arc), below(problem_.old_length));
    if (lost == nobody) return swap_two(true);
    const std::uint32_t place = next_arc_of(arrives, arc);
    if (below(2) == 0) return exchange(place, next_arc_of(lost, arc));
    if (draft_.primaries(arrives) < 2) return;
    begin();
    draft_.set_owner(place, lost);
    settle(place, place);
  }

  void swap_two(bool neighbours) {
    const std::uint32_t one = below(problem_.arcs);
    const std::uint32_t other = neighbours
                                    ? (one + 1 + below(2 * problem_.length)) & (problem_.arcs - 1)
                                    : below(problem_.arcs);
    exchange(one, other);
  }

  void exchange(std::uint32_t one, std::uint32_t other) {
    begin();
    draft_.exchange(one, other);
    settle(one, other);
  }

  void begin() {
    cost_before_ = draft_.cost();
    draft_.begin();
  }

  // Keeps what was done to two arcs if it is not too bad.
  void settle(std::uint32_t one, std::uint32_t other) {
    if (draft_.cost() > cost_before_ + below(static_cast<std::size_t>(threshold_) + 1))
      return draft_.undo();
    note_owner(one);
    note_owner(other);
    draft_.for_new_lists([this](std::uint32_t arc) { note_list(arc); });
  }

  void note_owner(std::uint32_t arc) {
    if (!problem_.old_owners.empty())
      changed_.set(arc, draft_.owner(arc) != problem_.old_owners[arc]);
  }

  void note_list(std::uint32_t arc) {
    if (!problem_.old_owners.empty())
      arriving_.set(arc, missing(draft_.list(arc), problem_.old_list(arc), 0) != nobody);
  }

  const Problem& problem_;
  Aim aim_;
  Draft draft_;
  SeededRandom random_;
  std::int64_t threshold_ = 0;
  std::int64_t cost_before_ = 0;
  ArcSet changed_;   // has another owner than today
  ArcSet arriving_;  // has somebody on its list who is not there today
  std::vector<Seat> best_;
  std::int64_t best_cost_;
};

// How far `count` is outside of ideal - under .. ideal + over.
std::int64_t outside(std::int64_t count, std::int64_t ideal, std::int64_t under,
                     std::int64_t over) {
  const std::int64_t parts = count * replica_parts;
  return std::max<std::int64_t>({parts - (ideal + over), (ideal - under) - parts, 0});
}

}  // namespace

std::int64_t beyond_bars(const Problem& problem, const Draft& draft) {
  std::int64_t sum = 0;
  for (std::size_t i = 0; i < problem.zone_of.size(); ++i) {
    const auto seat = static_cast<Seat>(i);
    const std::int64_t replicas = problem.replicas[i].ideal();
    sum += outside(draft.replicas(seat), replicas,
                   std::max(replicas / 20, problem.coarse_parts() + replica_parts),
                   std::max(replicas / 50, problem.coarse_parts()));
    const std::int64_t primaries = problem.primaries[i].ideal();
    const std::int64_t slack = std::max(primaries / 20, replica_parts);
    // A seat cannot own less than one arc.
    sum += outside(draft.primaries(seat), std::max(primaries, replica_parts), slack, slack);
  }
  return sum;
}

std::vector<Seat> search(const Problem& problem, std::vector<Seat> start, const Effort& effort) {
  if (problem.zone_of.size() < 2) return start;
  Search search(problem, std::move(start), effort.seed, Aim::all);
  // A ring of a few arcs has seen all that it can be long before 50,000 steps.
  const std::int64_t arcs = problem.arcs;
  const std::int64_t steps = std::min(50'000 + arcs * 30, arcs * 1000);
  for (const int length : effort.passes) {
    search.run(length * steps);
    const Draft draft(problem, search.best());
    if (draft.moved() <= effort.moves_enough && beyond_bars(problem, draft) == 0) break;
  }
  return search.best();
}

std::vector<Seat> attempt(const Problem& problem, std::vector<Seat> start, std::uint64_t seed) {
  const std::int64_t steps = std::int64_t{problem.arcs} * 60'000 / 256;
  Search daring(problem, std::move(start), seed, Aim::even_loads);
  daring.run(steps);
  Search careful(problem, daring.best(), seed + 77, Aim::even_loads);
  careful.run(steps, threshold_second);
  return careful.best();
}

std::vector<Seat> refine(const Problem& problem, std::vector<Seat> start, std::uint64_t seed) {
  // The start moves few replicas. At the usual price the search would soon give that away for loads
  // that are nearer to their ideals than they need to be.
  Problem dear = problem;
  dear.move_cost = 2 * move_price;
  Search search(dear, std::move(start), seed, Aim::all);
  search.run(std::int64_t{problem.arcs} * 100'000 / 256, threshold_second);
  return search.best();
}

std::vector<Seat> search_near_arrivals(const Problem& problem, std::vector<Seat> start,
                                       std::int64_t steps, std::uint64_t seed) {
  Search search(problem, std::move(start), seed, Aim::few_moves);
  search.run(steps, problem.move_cost);
  return search.best();
}

}  // namespace ouro::ring
