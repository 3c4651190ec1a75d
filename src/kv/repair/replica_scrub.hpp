// A round of comparisons between replicas, over the arcs of all loops of a node.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/repair/arc_scrub.hpp"
#include "kv/repair/scrub_target.hpp"
#include "runtime/world.hpp"

#include <deque>
#include <utility>
#include <vector>

namespace ouro::kv {

/// Visits the arcs in order, and then retries those that could not be compared. For use on any one
/// loop. Borrows its parts.
class ReplicaScrub final : public ScrubTarget {
 public:
  /// For each arc in one round.
  static constexpr unsigned retries_max = 16;

  struct Home {
    Loop* loop;
    ArcScrub* scrub;
  };
  /// `pause` follows each comparison, except for the first attempts of a manual round.
  ReplicaScrub(std::vector<Home> homes, const cluster::Metadata& metadata, Duration pause)
      : homes_(std::move(homes)), metadata_(metadata), pause_(pause) {}

  Task<ScrubPiece> advance(ScrubPosition position, bool manual) override;
  /// At shutdown: makes a running comparison end early.
  Task<void> interrupt();

 private:
  struct Postponed {
    ArcId arc;
    unsigned retries = 0;
  };

  Task<ScrubPiece> visit(ScrubPosition position, bool manual);
  Task<ScrubPiece> retry(ScrubPosition position);
  Task<ArcScrub::Outcome> compare(ArcId arc, bool is_retry);
  Task<void> on_all_homes(void (ArcScrub::*action)());

  std::vector<Home> homes_;
  const cluster::Metadata& metadata_;
  Duration pause_;
  std::deque<Postponed> postponed_;  // each arc at most once
};

}  // namespace ouro::kv
