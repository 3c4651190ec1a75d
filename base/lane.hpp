// Where work that may block is done: beside the event loops, never on them.
#pragma once

#include <chrono>
#include <functional>
#include <utility>

namespace ouro {

using Job = std::move_only_function<void()>;

/// Runs jobs one after another, in the order posted. A thread in production, an entry of the
/// scheduler's agenda in simulation (where a crash may fall between any two jobs).
///
/// post() may be called from any thread, returns at once and never runs the job itself. A job that
/// takes long does a bounded piece and posts the rest. Destroying a lane waits for the running job
/// and destroys the waiting ones unrun.
class Lane {
 public:
  virtual ~Lane() = default;
  virtual void post(Job job) = 0;

  // A lane that schedules its jobs (runtime/read_pool.hpp) overrides these.
  /// Posts the rest of work that has begun.
  virtual void post_continuation(Job job) { post(std::move(job)); }
  /// How long a job that is posted now would wait; zero if that is unknown.
  virtual std::chrono::nanoseconds expected_wait() const { return {}; }
  /// The lane for pages and other jobs that take much longer than a lookup.
  virtual Lane& long_jobs() { return *this; }
};

}  // namespace ouro
