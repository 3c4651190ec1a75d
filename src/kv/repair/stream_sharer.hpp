// Spreads what an owner received from a source that was lost in the middle of a stream.
#pragma once

#include "kv/repair/owned_arcs.hpp"
#include "kv/repair/repair_parts.hpp"
#include "runtime/nursery.hpp"

#include <set>

namespace ouro::kv {

/// The dots of an unfinished stream are only in the stream record, which anti-entropy does not
/// compare. If no reachable owner can complete them, this class asks the other owners to pull the
/// arc with its record (R13). For use on one home loop. Borrows its parts.
class StreamSharer {
 public:
  StreamSharer(const RepairParts& parts, OwnedArcs& arcs) : parts_(parts), arcs_(arcs) {}

  /// Starts a pass over the arcs, if one is due and none is running.
  void start_round(Nursery& nursery);
  void stop() { stopping_ = true; }
  /// Of the last completed pass.
  const Status& status() const { return status_; }

 private:
  bool is_orphaned(ArcId arc);
  Task<void> share_all();

  const RepairParts& parts_;
  OwnedArcs& arcs_;
  std::set<ArcId> orphaned_;  // at the previous pass
  Instant due_{};             // Instant::max() during a pass
  Status status_;
  bool stopping_ = false;
};

}  // namespace ouro::kv
