// An owner's part in the closing of boots that ended (rule R14), for the arcs of one home loop.
#pragma once

#include "kv/repair/agreement.hpp"
#include "kv/repair/owned_arcs.hpp"
#include "kv/repair/repair_parts.hpp"
#include "runtime/nursery.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace ouro::kv {

/// For use on the home loop only. Borrows its arguments.
class BootAgreement {
 public:
  BootAgreement(const RepairParts& parts, OwnedArcs& arcs) : parts_(parts), arcs_(arcs) {}

  /// What this node has seen of `boots`, arc by arc.
  Task<Result<Agreement>> agree(DotSet boots);
  /// The arcs in which agree() found residual contexts, and the owners whose residual contexts must
  /// be fetched so that all come to the same. The caller removes each owner that it fetches from.
  std::map<ArcId, std::vector<NodeId>>& rests_wanted() { return rests_wanted_; }

  /// Starts adding the boots that the cluster has closed to each arc's clock, unless that is
  /// running.
  void start_round(Nursery& nursery);
  /// Arcs may have arrived with clocks from before the last closing.
  void ring_changed() { closed_at_ = 0; }
  /// A running round ends after its current arc.
  void stop() { stopping_ = true; }
  /// Of the last completed round.
  const Status& status() const { return status_; }

 private:
  Task<Result<std::uint64_t>> rests_of(ArcId arc, std::optional<DotSet> only);
  Task<void> close_boots();
  Task<Status> take_closed(const cluster::ClosedBoots& closed);

  const RepairParts& parts_;
  OwnedArcs& arcs_;
  std::map<ArcId, std::vector<NodeId>> rests_wanted_;
  Epoch closed_at_ = 0;  // the closing of boots that all arcs here have taken in
  Status status_;
  bool closing_boots_ = false;
  bool stopping_ = false;
};

}  // namespace ouro::kv
