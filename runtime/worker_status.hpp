// The results of a background worker's steps, and the status that is derived from them. Pure.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro {

/// In ascending order of concern.
enum class WorkerState : std::uint8_t { idle, busy, paused, waiting, failing };

std::string_view worker_state_name(WorkerState state);

/// The result of one step. A reason must name no key, because users without data access read it.
struct WorkerStep {
  std::optional<WorkerState> state;  ///< Empty: unchanged.
  std::string reason;
  std::optional<Duration> pause;  ///< Before the next step. Empty: the worker ends.

  /// Nothing is left to do.
  static WorkerStep idle(Duration pause) { return {WorkerState::idle, {}, pause}; }
  /// Work was done, and more remains.
  static WorkerStep progress(Duration pause = {}) { return {WorkerState::busy, {}, pause}; }
  /// An operator has stopped the work.
  static WorkerStep paused(std::string reason, Duration pause) {
    return {WorkerState::paused, std::move(reason), pause};
  }
  /// There is work, but it depends on something else, such as a node that is down.
  static WorkerStep waiting(std::string reason, Duration pause) {
    return {WorkerState::waiting, std::move(reason), pause};
  }
  static WorkerStep failed(std::string error, Duration pause) {
    return {WorkerState::failing, std::move(error), pause};
  }
  /// Nothing was attempted, so the previous result stands.
  static WorkerStep unchanged(Duration pause) { return {std::nullopt, {}, pause}; }
  /// No step follows until the worker is started again.
  static WorkerStep finished() { return {WorkerState::idle, {}, std::nullopt}; }
  /// Idle after success; waiting after busy, unreachable, stale_epoch or not_leader; else failed.
  static WorkerStep of(const Status& status, Duration pause);
};

struct WorkerStatus {
  std::string name;
  WorkerState state = WorkerState::idle;
  Instant since{};       ///< When it entered `state`.
  std::string reason{};  ///< Why it is paused, waiting or failing.
  bool stuck = false;
  std::optional<Instant> last_success{};
  std::optional<Instant> last_error_at{};
  std::string last_error{};  ///< Kept after it has recovered.
  std::uint64_t steps = 0;
  std::uint64_t errors = 0;
};

/// Combines the workers of equal names, which run on different loops, and sorts by name. The result
/// has the worst state, the oldest success and the latest error.
std::vector<WorkerStatus> merge_workers(std::vector<WorkerStatus> workers);

/// A change that is worth a line in the log.
enum class WorkerEvent : std::uint8_t {
  failed,     ///< A step has failed. At most once a minute.
  failing,    ///< All steps have failed for ten seconds. Repeated every ten minutes.
  waiting,    ///< It has waited for ten minutes. Once.
  recovered,  ///< After `failing` or `waiting`.
};

/// The history of one worker.
class WorkerRecord {
 public:
  /// A worker is stuck once all its steps have failed for this long,
  static constexpr std::chrono::minutes failing_max{5};
  /// or once it has waited, or one step has shown no activity, for this long.
  static constexpr std::chrono::hours stalled_max{6};

  WorkerRecord(std::string name, Instant now);

  /// A step has begun, or the running one has advanced.
  void note_activity(Instant now);
  std::optional<WorkerEvent> finish_step(const WorkerStep& step, Instant now);
  WorkerStatus status(Instant now) const;

 private:
  std::optional<WorkerEvent> next_event(Instant now);

  WorkerStatus status_;
  std::optional<Instant> step_began_;
  Instant active_at_{};
  std::optional<Instant> blocked_since_;  // waiting or failing
  Instant next_failed_event_ = Instant::min();
  Instant next_failing_event_ = Instant::min();
  bool announced_ = false;  // that it is blocked
};

}  // namespace ouro
