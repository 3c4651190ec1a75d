// The child's side of a split: stores its parent's batches until the last one activates it.
#pragma once

#include "strong/leader/term_context.hpp"
#include "strong/model/split_records.hpp"

#include <optional>
#include <string>
#include <utility>

namespace ouro::strong {

/// While the shard is incoming, no other part of its machine runs.
class Intake {
 public:
  /// `activated` runs once the shard's activation is applied.
  Intake(TermContext& term, Continuation activated)
      : term_(term), activated_(std::move(activated)) {}

  void start(const std::optional<SplitRow>& stored);
  [[nodiscard]] bool is_incoming() const { return row_.phase == SplitPhase::incoming; }

  /// An active shard responds without applying anything.
  void receive(CallHandle call, IntakeCall request);
  void tick();
  /// See SplitStage::lost_rows.
  [[nodiscard]] bool has_lost_rows() const { return lost_rows_; }

 private:
  [[nodiscard]] std::optional<Failure> check_batch(const IntakeCall& request) const;
  /// Deletes the rows of an earlier copy, and then receives the request.
  void discard(CallHandle call, IntakeCall request, std::string from);
  void store(CallHandle call, IntakeCall request);
  Ticket save(RowChanges changes);

  TermContext& term_;
  Continuation activated_;
  SplitRow row_;
  bool lost_rows_ = false;
  bool discarding_ = false;
};

}  // namespace ouro::strong
