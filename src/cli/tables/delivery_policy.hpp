// Which records of a stream shard a trigger sends next, and when it gives up on one. Pure.
//
// A status does not tell a bad record from a dead handler, because a proxy can give either any
// status. A failure therefore counts against a record only with evidence that the handler works.
#pragma once

#include "cli/tables/lambda_event.hpp"

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

namespace ouro::cli {

using DeliveryTime = std::chrono::steady_clock::time_point;

/// 50 ms, doubled for each of `repeats`, up to ten seconds.
std::chrono::milliseconds delivery_backoff(unsigned repeats);

/// What the requests of all shards have shown about the handler.
struct HandlerHealth {
  /// When the latest request with an accepted record was sent. Its response may be much later.
  DeliveryTime accepted{};
  DeliveryTime no_response{};  ///< When the latest such failure was seen.

  void note(const HandlerOutcome& outcome, DeliveryTime sent, DeliveryTime now);
};

/// Holds the undelivered records of one shard. One thread at a time.
///
/// The batch size follows additive increase and multiplicative decrease. Once the oldest record has
/// failed on its own, or was named by the handler, it is a suspect. Between its retries, a probe
/// gets the evidence: the oldest record of another key, so that those of each key stay in order.
class DeliveryPolicy {
 public:
  /// It asks for no further page in search of a probe once it holds so much.
  static constexpr std::size_t lookahead_records = 1000;
  static constexpr std::size_t lookahead_bytes = std::size_t{4} << 20;
  /// After rejections for so long, they count without evidence.
  static constexpr std::chrono::seconds rejection_grace{60};
  static constexpr std::chrono::milliseconds counted_retry_interval{1000};

  /// A range of pending().
  struct Request {
    std::size_t first = 0;
    std::size_t count = 0;
    /// It retries a suspect that may crash the handler. Only one such request may be in flight,
    /// because the crash would count against the others.
    bool exclusive = false;
  };

  struct Attempt {
    Request request{};
    HandlerOutcome outcome{};
    HandlerHealth health{};  ///< At the time of sending.
    DeliveryTime ended{};
  };

  struct Verdict {
    std::chrono::milliseconds pause{};  ///< Before the next request.
    /// Store the oldest record as a dead letter. If that succeeds, call skip() instead of pausing.
    bool dead_letter = false;
  };

  /// Without `retries` it never gives up, and sends no probes.
  DeliveryPolicy(std::size_t batch_max, std::optional<unsigned> retries)
      : batch_max_(batch_max), retries_(retries), batch_(batch_max) {}

  /// In the order of the stream. Accepted probes are not among them.
  [[nodiscard]] StreamRecords pending() const { return pending_; }
  /// Whether the next page of the shard should be appended before the next request.
  [[nodiscard]] bool wants_records() const;
  void append(StreamRecords records);

  /// Requires a pending record.
  [[nodiscard]] Request next(const HandlerHealth& health, DeliveryTime now) const;
  /// Takes the result of the request that next() has returned.
  [[nodiscard]] Verdict record(const Attempt& attempt);
  /// Passes the oldest record.
  void skip() { remove(0, 1); }

 private:
  /// The failures since the oldest pending record became the oldest.
  struct Failures {
    bool suspect = false;
    HandlerFailure last = HandlerFailure::none;  ///< Of that record, and never `unavailable`.
    DeliveryTime last_time{};                    ///< Of that failure, or of a later unavailability.
    std::optional<DeliveryTime> rejected_since{};  ///< Without another kind of failure.
    unsigned counted = 0;
    unsigned repeats = 0;        ///< Failed requests since the last acceptance or halving.
    unsigned inconclusive = 0;   ///< Failed suspects and probes since the last accepted probe.
    std::size_t next_probe = 0;  ///< The probes before this index have failed.
  };

  /// The first record from index `from` on that is the oldest of its key, other than the suspect.
  std::optional<std::size_t> find_probe(std::size_t from) const;
  /// Whether such a failure of the suspect counts against it.
  bool counts(HandlerFailure failure, const HandlerHealth& health, DeliveryTime now) const;
  /// Returns whether it counts.
  bool note_failure(const Attempt& attempt);
  void suspect_oldest();
  void remove(std::size_t first, std::size_t count);

  const std::size_t batch_max_;
  const std::optional<unsigned> retries_;
  std::size_t batch_;
  std::vector<nlohmann::json> pending_;
  Failures failures_;
};

}  // namespace ouro::cli
