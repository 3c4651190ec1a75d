// The pure rules of committing a transaction: its rows, the verdicts of two-phase commit, and when
// a request may be sent again.
#pragma once

#include "strong/model/messages.hpp"

#include <optional>

namespace ouro::strong {

/// Appends the key, receipt and expiry rows of `part` to `changes`, as of `state.time`. If
/// `watched`, it also appends an event row and advances `state.position`. Returns the earliest
/// expiry that it has added, or no_expiry.
ShardTime append_part(Part part, bool watched, StateRow& state, RowChanges& changes);

/// Whether home tells a participant to abort its prepare. `decision` is null if the attempt has
/// none, counting pending writes. The answer is valid only once leadership is confirmed.
bool is_aborted(const InquireCall& inquiry, bool running, const DecisionRow* decision);

/// Follows the attempts of one client request.
class RetryState {
 public:
  enum class Kind : std::uint8_t {
    read,        ///< Has no effect.
    idempotent,  ///< A write that may be sent again after an unknown outcome.
    write,
  };

  explicit RetryState(Kind kind) : kind_(kind) {}

  /// Records a failed attempt and returns whether another may follow.
  bool may_retry(const Failure& failure);

  /// What the client is told if `last`, which may_retry() has seen, ends the request. After an
  /// unknown outcome, only a result of evaluation may claim that the write is not applied.
  Failure conclude(Failure last) const;

 private:
  Kind kind_;
  bool in_doubt_ = false;
};

}  // namespace ouro::strong
