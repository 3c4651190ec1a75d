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
  const Duration left = deadline.at - now;
  Lane& queue = lane.long_jobs();
  // The last quarter is for the work itself.
  if (queue.expected_wait() > left - left / 4) return done(disk_overloaded());
  const StepTimer timer{deadline.clock, {}, now + std::min(short_page_time, left / 2)};
  queue.post(job_of_step(std::make_shared<SteppedRun>(
      SteppedRun{queue, deadline, timer, std::move(job), std::move(done)})));
}

}  // namespace ouro
