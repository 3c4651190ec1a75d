// Orders the work of tenants on one event loop. See docs/internals/flow-control.md.
#pragma once

#include "base/work_class.hpp"
#include "base/work_tracker.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <functional>
#include <memory>

namespace ouro {

class Histogram;

enum class StepSize : bool { small, large };
/// Of the step for one key with a value of this size.
constexpr StepSize step_of(std::size_t bytes) {
  return bytes <= 4096 ? StepSize::small : StepSize::large;
}

/// A FairQueue of steps, which run in turns between which the loop polls its sockets. A turn makes
/// up for the time that work of no tenant took outside the queue. Each step belongs to the
/// current_work_class of its caller, and must check epochs and locks when it runs. The limits on
/// requests bound the queue. For use on its loop; waiting steps end with the loop's world.
class LoopQueue {
 public:
  LoopQueue(const asio::any_io_executor& executor, Clock& clock);

  /// Whether the caller may run its step now. If not, it calls push() or awaits turn(). Exempt
  /// work calls it too, so that turns make up for its time.
  bool try_inline(StepSize size = StepSize::large);
  /// `step` is never called inside this call.
  void push(std::move_only_function<void()> step, WorkStage stage = WorkStage::begun);
  /// The caller's step lasts until it is suspended again.
  Task<void> turn(WorkStage stage = WorkStage::begun);

  /// Whether several tenants have used the loop lately, so that steps should be short.
  bool is_shared() const;
  /// Whether steps of the caller's class are waiting.
  bool has_backlog() const;
  /// The longest wait of a tenant's step since the last call.
  Duration take_longest_wait();
  /// Tracks the waiting steps, and the work for which its callers take a token.
  WorkTracker& tracker();

  struct Options {
    bool fair = true;                ///< If not, no further step has to wait.
    unsigned background_weight = 1;  ///< See FairQueue.
    Histogram* waits = nullptr;
  };
  void configure(Options options);
  /// For a clock that work does not advance: every step is queued, and takes this long.
  void set_step_time(Duration time);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace ouro
