// Long blocking work that runs in short steps, and releases its lane between them.
#pragma once

#include "base/lane.hpp"
#include "base/result.hpp"
#include "runtime/deadline.hpp"

#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace ouro {

/// Tells work when to pause. Without a clock, it never does.
struct StepTimer {
  const Clock* clock = nullptr;
  Instant step_end{};
  Instant enough{};

  bool step_is_over() const { return clock != nullptr && clock->now() >= step_end; }
  /// Whether the work should return what it has, instead of taking another step.
  bool is_late() const { return step_is_over() && clock->now() >= enough; }
};
inline constexpr StepTimer untimed;

/// A coroutine that returns a T, and ends a step with `co_await end_of_step`. It starts with the
/// first resume(), and each step may run on another thread.
template <class T>
class [[nodiscard]] Steps {
 public:
  struct Promise {
    Steps get_return_object() { return Steps(Handle::from_promise(*this)); }
    std::suspend_always initial_suspend() noexcept { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_value(T value) { result.emplace(std::move(value)); }
    void unhandled_exception() { std::terminate(); }

    std::optional<T> result;
  };
  using promise_type = Promise;  // NOLINT(readability-identifier-naming): the language's name

  Steps(Steps&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Steps& operator=(Steps&&) = delete;
  ~Steps() {
    if (handle_) handle_.destroy();
  }

  /// Runs one step. True if it was the last.
  bool resume() {
    handle_.resume();
    return handle_.done();
  }
  /// Runs the remaining steps, and takes the result.
  T finish() {
    std::optional<T>& result = handle_.promise().result;
    while (!result) handle_.resume();
    return std::move(*result);
  }

 private:
  using Handle = std::coroutine_handle<Promise>;
  explicit Steps(Handle handle) : handle_(handle) {}

  Handle handle_;
};
inline constexpr std::suspend_always end_of_step;

/// Runs one step, and returns true if it was the last. Every call gets the same timer.
using SteppedJob = std::move_only_function<bool(const StepTimer&)>;

/// The job that runs the Steps of `start(timer)` and stores their result. They may borrow from
/// `start`.
template <class T, class Start>
SteppedJob stepped_job(std::shared_ptr<T> result, Start start) {
  struct State {
    Start start;
    std::optional<Steps<T>> steps{};
  };
  auto state = std::make_unique<State>(State{std::move(start)});
  return [result = std::move(result), state = std::move(state)](const StepTimer& timer) {
    if (!state->steps) state->steps.emplace(state->start(timer));
    if (!state->steps->resume()) return false;
    *result = state->steps->finish();
    return true;
  };
}

/// Gets the time that the steps waited for the lane. Errors: disk_overloaded() at once, if the
/// queue is too long for the deadline; timeout if that passed before a step.
using StepsDone = std::move_only_function<void(Result<Duration>)>;

/// Runs `job` among the long jobs of `lane`. `deadline` must have a clock. Calls `done` on any
/// thread, unless the lane is destroyed first.
void run_steps(Lane& lane, Deadline deadline, SteppedJob job, StepsDone done);

}  // namespace ouro
