// The pure rules of committing a transaction: its rows, the verdicts of two-phase commit, and when
// a request may be sent again.
#pragma once

#include "strong/model/messages.hpp"
#include "strong/model/txn_limits.hpp"

#include <chrono>
#include <optional>

namespace ouro::strong {

/// Lower bounds on when housekeeping is due. Writes lower them; the Sweeper raises them.
struct Alarms {
  ShardTime expiry = 0;  ///< Key time. The others are serving time.
  ShardTime receipts = 0;
  ShardTime values = 0;
  bool notes = true;  ///< The ClaimCollector may have work.
};

struct CommitTerms {
  ShardTime ttl_start = 0;  ///< Key time.
  ShardTime receipt_ms = receipt_retention_ms;
};

/// Appends the key, receipt and expiry rows of `part` to `changes`, as of `state.time`, and lowers
/// the alarms. It leaves `part.writes` as they are stored.
void append_part(Part& part, const CommitTerms& terms, const StateRow& state, Alarms& alarms,
                 RowChanges& changes);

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
  /// The pause before that attempt, if `left` remains until the deadline. Nothing if the attempt
  /// would more likely turn a definite failure into a timeout than succeed.
  std::optional<Duration> pause(Duration left);

  /// What the client is told if `last`, which may_retry() has seen, ends the request. After an
  /// unknown outcome, only a result of evaluation may claim that the write is not applied.
  Failure conclude(Failure last) const;

 private:
  Kind kind_;
  bool in_doubt_ = false;
  unsigned overdue_ = 0;  // attempts that failed with expiry_unconfirmed
  unsigned overloaded_ = 0;
  unsigned unreadable_ = 0;                            // attempts that failed with storage
  Duration reserve_ = std::chrono::milliseconds(275);  // the least time that an attempt gets
};

}  // namespace ouro::strong
