// How the planner makes a table better.
#pragma once

#include "ring/planner/draft.hpp"

#include <cstdint>
#include <span>
#include <vector>

namespace ouro::ring {

/// How far a draft is beyond what the planner promises (max_over_ideal and the like in
/// docs/internals/ring.md), in parts of a replica summed over nodes. 0: it is good enough to stay.
std::int64_t beyond_bars(const Problem& problem, const Draft& draft);

/// How long to search.
struct Effort {
  std::span<const int> passes;    ///< One after the other, each from the best table so far.
  std::int64_t moves_enough = 0;  ///< Ends after a pass whose table moves no more, within the bars.
  std::uint64_t seed = 0;         ///< Where good tables are rare others find others.
};

/// The best table met by a search from `start`: threshold accepting (Dueck and Scheuer, 1990) over
/// changes of one owner and exchanges of two. A function of the input alone.
std::vector<Seat> search(const Problem& problem, std::vector<Seat> start, const Effort& effort);

/// One short search of many: where good tables are rare, other random numbers find what more steps
/// do not. Two passes, the second from the best table and less daring.
std::vector<Seat> attempt(const Problem& problem, std::vector<Seat> start, std::uint64_t seed);

/// The best table near `start`, by a short search that dares little.
std::vector<Seat> refine(const Problem& problem, std::vector<Seat> start, std::uint64_t seed);

/// A table that moves few replicas, by `steps` changes near arcs where one arrives. For large rings
/// of which only a small part changes.
std::vector<Seat> search_near_arrivals(const Problem& problem, std::vector<Seat> start,
                                       std::int64_t steps, std::uint64_t seed);

}  // namespace ouro::ring
