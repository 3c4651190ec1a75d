// What would a table of owners be worth: the planner's table while it searches.
#pragma once

#include "ring/planner/problem.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace ouro::ring {

/// A table of owners and all that follows from it. To change one owner costs the lists of the few
/// arcs before it whose walk comes as far.
class Draft {
 public:
  /// Every seat owns an arc of `owners`: only then do all lists have their length and zones.
  Draft(const Problem& problem, std::vector<Seat> owners);

  /// From here on changes are on trial. What was on trial before stays.
  void begin();

  /// Takes all changes since begin() back.
  void undo();

  /// The previous owner must keep another arc.
  void set_owner(std::uint32_t arc, Seat owner);

  /// Swaps the owners of two arcs.
  void exchange(std::uint32_t one, std::uint32_t other);

  /// What the table is worth, less is better: distance of replicas and primaries from their goals
  /// and the price of the replicas that move.
  std::int64_t cost() const noexcept { return goals_cost_ + problem_->move_cost * moved_; }

  std::span<const Seat> owners() const noexcept { return owners_; }
  Seat owner(std::uint32_t arc) const noexcept { return owners_[arc]; }
  std::uint32_t replicas(Seat seat) const noexcept { return replicas_[seat]; }
  std::uint32_t primaries(Seat seat) const noexcept { return primaries_[seat]; }
  /// Replicas on a list now that were not on the arc's old list.
  std::uint32_t moved() const noexcept { return moved_; }
  std::span<const Seat> list(std::uint32_t arc) const noexcept {
    return std::span(lists_).subspan(arc * problem_->length, problem_->length);
  }
  /// Calls `see(arc)` for each arc whose list is not what it was at begin().
  template <class See>
  void for_new_lists(const See& see) const {
    for (const OldSteps& old : old_steps_) see(old.arc);
  }

 private:
  std::uint32_t walk(std::uint32_t arc);
  std::uint32_t lists_through(std::uint32_t arc) const noexcept;
  void relist_back(std::uint32_t arc, std::uint32_t count);
  void relist(std::uint32_t arc);
  bool on_old_list(std::uint32_t arc, Seat seat) const noexcept;
  void change_owner(std::uint32_t arc, Seat owner);
  void change_replicas(Seat seat, std::uint32_t to);
  void change_skew(std::uint32_t arc, Seat seat, std::int32_t by);
  void change_primaries(Seat seat, std::uint32_t to);

  const Problem* problem_;
  std::vector<Seat> owners_;
  std::vector<Seat> lists_;           // problem_->length for each arc
  std::vector<std::uint32_t> steps_;  // arcs that each arc's walk looks at
  std::vector<std::uint32_t> replicas_;
  std::vector<std::uint32_t> primaries_;
  std::uint32_t moved_ = 0;
  std::int64_t goals_cost_ = 0;
  // For each seat, a binary heap of the ring, its halves, its quarters and so on: how many more
  // replicas it has in the second half of that range than in the first. The squares have a price.
  static constexpr std::uint32_t ranges = 32;
  std::vector<std::array<std::int32_t, ranges>> skews_;

  // Of the walk being made.
  std::vector<Seat> met_;
  std::vector<std::uint32_t> seat_stamp_;
  std::vector<std::uint32_t> zone_stamp_;
  std::uint32_t stamp_ = 0;

  // What it was before the trial, oldest first.
  struct OldOwner {
    std::uint32_t arc;
    Seat owner;
  };
  struct OldSteps {
    std::uint32_t arc;
    std::uint32_t steps;
  };
  std::vector<OldOwner> old_owners_;
  std::vector<OldSteps> old_steps_;
  std::vector<Seat> old_lists_;          // problem_->length for each of old_steps_
  std::vector<OldOwner> gained_, lost_;  // a replica each
  std::uint32_t old_moved_ = 0;
  std::int64_t old_goals_cost_ = 0;
};

}  // namespace ouro::ring
