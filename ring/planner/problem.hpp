// What the planner is to solve, in small integers.
#pragma once

#include "ring/ideal.hpp"
#include "ring/ring.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace ouro::ring {

/// A member in the planner: its position in the members sorted by id.
using Seat = std::uint16_t;
constexpr Seat nobody = 0xffff;  ///< An owner that may not own from now on, or none.

/// What moving one replica costs, unless Problem::move_cost says otherwise.
constexpr std::int64_t move_price = 2048;

/// What a count should be, and what straying from it costs. In parts (replica_parts of
/// ring/ideal.hpp).
class Goal {
 public:
  /// How far above and below the ideal is near enough, both above 0.
  Goal(std::int64_t ideal, std::int64_t over, std::int64_t under)
      : ideal_(ideal), over_(over), under_(under), per_over_((std::int64_t{1} << 20) / over) {}

  std::int64_t ideal() const noexcept { return ideal_; }

  /// Where `count` lies between the ideal (0) and the most that is near enough (about 1024).
  std::int64_t strain(std::int64_t count) const noexcept {
    return (distance(count) * per_over_) >> 10;
  }

  /// Near enough, about half a move for the last step there; beyond, 2 moves and 8 more for each
  /// step.
  std::int64_t cost(std::int64_t count) const noexcept {
    const std::int64_t off = distance(count);
    const std::int64_t near = (off * off * per_over_) >> 21;
    const std::int64_t beyond = std::max(off - over_, -under_ - off);
    if (beyond <= 0) return near;
    const std::int64_t steps = beyond * 16 + beyond * beyond / 64;
    return near + (soft_ ? steps / 4 : 2 * move_price + steps);
  }

  /// From now on a quarter of that beyond: a search gets on where each way leads through loads that
  /// are a little too high or low.
  void soften() noexcept { soft_ = true; }

 private:
  std::int64_t distance(std::int64_t count) const noexcept {
    return count * replica_parts - ideal_;
  }

  std::int64_t ideal_;
  std::int64_t over_;
  std::int64_t under_;
  std::int64_t per_over_;  // 2^20 / over_, for a division is slow
  bool soft_ = false;
};

/// What stays the same while the planner searches.
struct Problem {
  std::uint32_t arcs = 0;
  std::size_t length = 0;  ///< Nodes on each list: n, or all if there are fewer.
  std::size_t zones = 0;
  std::vector<Seat> zone_of;     ///< By seat.
  std::vector<Goal> replicas;    ///< By seat.
  std::vector<Goal> primaries;   ///< By seat.
  std::vector<Seat> old_owners;  ///< By arc; empty for a first assignment.
  std::vector<Seat> old_lists;   ///< old_length for each arc, `nobody` where one has left.
  std::size_t old_length = 0;

  /// What a load may stray where 2 % are less, in replicas. `length` of them are a vnode: what an
  /// arc brings to its owner, for it is on so many lists.
  std::size_t coarse = 2;
  std::int64_t move_cost = move_price;
  bool even_spacing = false;   ///< See PlanRequest.
  std::int64_t skew_cost = 0;  ///< The price of uneven spacing in this search; see Draft.
  /// For each arc that a walk looks at. Long walks give a node long runs of adjacent replicas.
  std::int64_t walk_cost = 0;

  std::int64_t coarse_parts() const noexcept {
    return static_cast<std::int64_t>(std::min(length, coarse)) * replica_parts;
  }
  std::span<const Seat> old_list(std::size_t arc) const noexcept {
    return std::span(old_lists).subspan(arc * old_length, old_length);
  }
};

/// The problem for `members`, sorted by id, of whom each list has `n`. `before` is today's ring, or
/// nothing for a first assignment.
Problem make_problem(const std::optional<Ring>& before, const std::vector<Member>& members,
                     std::uint32_t arcs, std::size_t n);

/// Lets loads stray `coarse` replicas where 2 % are less.
void set_coarse(Problem& problem, std::size_t coarse);

}  // namespace ouro::ring
