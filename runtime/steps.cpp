#include "runtime/steps.hpp"

#include <algorithm>
#include <chrono>

namespace ouro {
namespace {

constexpr Duration read_step_time = std::chrono::milliseconds(5);
/// Well before a coordinator turns to another replica.
constexpr Duration short_page_time = std::chrono::milliseconds(500);

struct SteppedRun {
  Lane& lane;
  Deadline deadline;
  Duration reserve;  // of the time until then, for the work itself
  StepTimer timer;
  SteppedJob job;
  StepsDone done;
  Duration waited{};
};

// NOLINTNEXTLINE(misc-no-recursion): the job runs later.
Job job_of_step(const std::shared_ptr<SteppedRun>& run) {
  return [run, queued = run->timer.clock->now()] {
    if (run->deadline.expired()) return run->done(disk_too_late());
    const Instant now = run->timer.clock->now();
    // Under overload, all work would otherwise begin just before its deadline and finish after it.
    if (run->timer.step_end == Instant() && now + run->reserve > run->deadline.at &&
        run->lane.expected_wait() > run->reserve)
      return run->done(disk_overloaded());
    run->waited += now - queued;
    run->timer.step_end = now + read_step_time;
    if (run->job(run->timer)) return run->done(run->waited);
    run->lane.post_continuation(job_of_step(run));
  };
}

}  // namespace

void run_steps(Lane& lane, Deadline deadline, SteppedJob job, StepsDone done) {
  const Instant now = deadline.clock->now();
  if (now >= deadline.at) return done(disk_too_late());
  const Duration left = deadline.at - now, reserve = left / 4;
  Lane& queue = lane.long_jobs();
  if (queue.expected_wait() > left - reserve) return done(disk_overloaded());
  const StepTimer timer{deadline.clock, {}, now + std::min(short_page_time, left / 2)};
  queue.post(job_of_step(std::make_shared<SteppedRun>(
      SteppedRun{queue, deadline, reserve, timer, std::move(job), std::move(done)})));
}

}  // namespace ouro
