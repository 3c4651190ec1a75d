// Could an even ring move fewer replicas, and which rings are near it?
#pragma once

#include "ring/planner/problem.hpp"
#include "ring/planner/walks.hpp"

#include <cstdint>
#include <vector>

namespace ouro::ring {

/// What an even ring may give a seat.
struct Share {
  std::int64_t arcs_least = 0;
  std::int64_t arcs_most = 0;
  std::int64_t replicas_most = 0;
};

/// Looks for rings that move few replicas and hold every node within the bars of
/// docs/internals/ring.md.
///
/// Cheap rings (ring/planner/walks.hpp) are uneven. So seats that got too much ask a price for each
/// arc and replica, and the next ring is sought, and so on: Lagrangian relaxation. An even ring
/// pays at most the prices of what the bars allow. Where no ring costs so little, none is even.
class Bargain {
 public:
  /// `work` as for Walks.
  Bargain(const Problem& problem, std::int64_t work);

  /// Is there an even ring that moves at most `most` replicas? `none` is certain. `some`: perhaps,
  /// and round() is the next ring to look near. Then ask again, `most` may be less.
  Walks::Answer look(std::int64_t most);

  const Round& round() const noexcept { return walks_.round(); }

  const Walks& walks() const noexcept { return walks_; }
  std::vector<Share> shares() const;  ///< By seat.

 private:
  /// How many a seat may have, what it asks for one, and where that is going.
  struct Limit {
    std::int64_t least = 0;
    std::int64_t most = 0;
    std::int64_t price = 0;
    std::int64_t step = 0;

    std::int64_t beyond(std::int64_t count) const noexcept;
    std::int64_t allowance() const noexcept;
  };

  void raise(std::int64_t moves);

  const Problem& problem_;
  Walks walks_;
  std::vector<Limit> arcs_;
  std::vector<Limit> replicas_;
  // The most that a round has cost less what the bars allow, and for how long.
  std::int64_t best_ = 0;
  int since_best_ = -1;
  std::int64_t pace_ = 1024;
};

}  // namespace ouro::ring
