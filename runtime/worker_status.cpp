#include "runtime/worker_status.hpp"

#include <algorithm>
#include <tuple>

namespace ouro {
namespace {

/// A shorter step is a poll, during which the worker still counts as idle.
constexpr Duration busy_step_min = std::chrono::seconds(1);
constexpr Duration failed_event_interval = std::chrono::minutes(1);
constexpr Duration failing_event_delay = std::chrono::seconds(10);
constexpr Duration failing_event_interval = std::chrono::minutes(10);
constexpr Duration waiting_event_delay = std::chrono::minutes(10);

}  // namespace

std::string_view worker_state_name(WorkerState state) {
  constexpr std::string_view names[] = {"idle", "busy", "paused", "waiting", "failing"};
  return names[static_cast<std::size_t>(state)];
}

WorkerStep WorkerStep::of(const Status& status, Duration pause) {
  if (status) return idle(pause);
  switch (status.error().code) {
    case ErrorCode::busy:
    case ErrorCode::unreachable:
    case ErrorCode::stale_epoch:
    case ErrorCode::not_leader:
      return waiting(status.error().message, pause);
    default:
      return failed(status.error().message, pause);
  }
}

std::vector<WorkerStatus> merge_workers(std::vector<WorkerStatus> workers) {
  // The worst of each name comes first.
  std::ranges::stable_sort(workers, [](const WorkerStatus& a, const WorkerStatus& b) {
    return std::tie(a.name, b.stuck, b.state, a.since) <
           std::tie(b.name, a.stuck, a.state, b.since);
  });
  std::vector<WorkerStatus> merged;
  for (WorkerStatus& worker : workers) {
    if (merged.empty() || merged.back().name != worker.name) {
      merged.push_back(std::move(worker));
      continue;
    }
    WorkerStatus& all = merged.back();
    all.steps += worker.steps;
    all.errors += worker.errors;
    all.last_success = std::min(all.last_success, worker.last_success);
    if (worker.last_error_at <= all.last_error_at) continue;
    all.last_error_at = worker.last_error_at;
    all.last_error = std::move(worker.last_error);
  }
  return merged;
}

WorkerRecord::WorkerRecord(std::string name, Instant now)
    : status_{.name = std::move(name), .since = now} {}

void WorkerRecord::note_activity(Instant now) {
  if (!step_began_) step_began_ = now;
  active_at_ = now;
}

std::optional<WorkerEvent> WorkerRecord::finish_step(const WorkerStep& step, Instant now) {
  step_began_.reset();
  if (!step.state) return std::nullopt;
  const WorkerState state = *step.state;
  if (std::exchange(status_.state, state) != state) status_.since = now;
  status_.reason = step.reason;
  ++status_.steps;
  if (state <= WorkerState::busy) status_.last_success = now;
  if (state == WorkerState::failing) {
    ++status_.errors;
    status_.last_error = step.reason;
    status_.last_error_at = now;
  }
  if (state < WorkerState::waiting)
    blocked_since_.reset();
  else if (!blocked_since_)
    blocked_since_ = now;
  return next_event(now);
}

std::optional<WorkerEvent> WorkerRecord::next_event(Instant now) {
  const Duration age = now - status_.since;
  if (status_.state <= WorkerState::busy && std::exchange(announced_, false))
    return WorkerEvent::recovered;
  if (status_.state == WorkerState::waiting && age >= waiting_event_delay &&
      !std::exchange(announced_, true))
    return WorkerEvent::waiting;
  if (status_.state != WorkerState::failing) return std::nullopt;
  if (age < failing_event_delay) {
    if (now < next_failed_event_) return std::nullopt;
    next_failed_event_ = now + failed_event_interval;
    return WorkerEvent::failed;
  }
  if (now < next_failing_event_) return std::nullopt;
  next_failing_event_ = now + failing_event_interval;
  announced_ = true;
  return WorkerEvent::failing;
}

WorkerStatus WorkerRecord::status(Instant now) const {
  WorkerStatus current = status_;
  if (step_began_ && current.state == WorkerState::idle && now - *step_began_ >= busy_step_min) {
    current.state = WorkerState::busy;
    current.since = *step_began_;
  }
  // Measured up to the last error, because the step that runs now may be a long one that succeeds.
  const bool keeps_failing = current.state == WorkerState::failing &&
                             *current.last_error_at - current.since >= failing_max;
  current.stuck = keeps_failing || (blocked_since_ && now - *blocked_since_ >= stalled_max) ||
                  (step_began_ && now - active_at_ >= stalled_max);
  return current;
}

}  // namespace ouro
