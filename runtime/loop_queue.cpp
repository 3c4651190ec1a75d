#include "runtime/loop_queue.hpp"

#include "base/fair_queue.hpp"
#include "base/histogram.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro {
namespace {

/// A turn ends with the step that exceeds it. It is also the credit of an idle class.
constexpr Duration turn_time = std::chrono::microseconds(250);
/// A step that took longer was probably preempted.
constexpr Duration step_cost_max = std::chrono::milliseconds(5);
constexpr Duration step_cost_min = std::chrono::microseconds(1);
/// For how long a loop counts as shared after a second tenant has used it.
constexpr Duration sharing_time = std::chrono::seconds(1);
/// Reading a request, running it and writing its output each take a poll.
constexpr unsigned polls_between_turns = 4;
constexpr unsigned inline_steps_per_turn = 32;

// A turn lasts as long as the loop was busy outside it. But most of that time may be the replies
// and commits of the tenants' own steps, and making up for those would lengthen every turn further.
// So a turn makes up only for as much time as other work can account for, by these bounds.
constexpr Duration exempt_request_time_max = std::chrono::microseconds(200);
constexpr int follow_up_factor_max = 8;  // time outside the queue, relative to the step's own
constexpr Duration other_work_max = std::chrono::milliseconds(100);

/// Background work is left out, because its Governor already limits what it costs the tenants.
bool is_service(WorkClass of) {
  return of == WorkClass::administration || of == WorkClass::backups;
}

}  // namespace

struct LoopQueue::State : std::enable_shared_from_this<State> {
  struct Step {
    std::move_only_function<void()> run;
    Instant queued;
    WorkTracker::Token token;
  };

  /// The handler that is posted to the loop. If it is destroyed unrun, so are the steps.
  class Wakeup {
   public:
    explicit Wakeup(State& state) : state_(state.weak_from_this()) {}
    Wakeup(Wakeup&&) = default;
    ~Wakeup() {
      const std::shared_ptr<State> state = state_.lock();
      while (state && !state->steps.empty()) state->steps.pop();
    }
    void operator()() {
      if (const std::shared_ptr<State> state = std::exchange(state_, {}).lock()) state->wake();
    }

   private:
    std::weak_ptr<State> state_;
  };

  State(asio::any_io_executor of, Clock& with) : executor(std::move(of)), clock(with) {}

  void schedule() {
    if (std::exchange(scheduled, true)) return;
    outside_since = clock.now();
    post_to(executor, Wakeup(*this));
  }

  void add_other_work(Duration time) { other_work = std::min(other_work + time, other_work_max); }

  void wake() {
    const Instant now = clock.now();
    const Duration owed = std::clamp(now - outside_since, Duration(), other_work);
    if (polls_left > 0 && owed < turn_time) {
      --polls_left;
      return post_to(executor, Wakeup(*this));
    }
    polls_left = 0;
    other_work -= owed;
    shared = now < shared_until;
    inline_steps = 0;
    const Duration spent = run_turn(now, owed);
    if (step_time != Duration() && spent != Duration()) {
      outside_since = now + spent;
      return timer->call_at(outside_since, Wakeup(*this));
    }
    scheduled = false;
    if (steps.empty()) return;
    polls_left = polls_between_turns;
    schedule();
  }

  /// Steps that are queued during the turn run in it only within its `least` length.
  Duration run_turn(Instant now, Duration least) {
    Duration spent{}, elapsed{};
    const std::size_t waiting = steps.size();
    for (std::size_t done = 0; !steps.empty(); ++done) {
      if (elapsed >= least && (done >= waiting || spent >= turn_time)) break;
      auto [of, step] = steps.pop();
      if (options.waits != nullptr) options.waits->record(now - step.queued);
      if (is_tenant(of)) longest_wait = std::max(longest_wait, now - step.queued);
      const WorkScope scope(of);
      step.run();
      const Instant began = std::exchange(now, clock.now());
      const Duration cost = step_time + std::clamp(now - began, step_cost_min, step_cost_max);
      steps.charge(of, cost);
      elapsed += cost;
      if (is_service(of)) add_other_work(follow_up_factor_max * cost);
      spent += shared || !is_tenant(of) ? cost : step_time;  // a tenant alone gets long turns
    }
    return spent;
  }

  const asio::any_io_executor executor;
  Clock& clock;
  const std::unique_ptr<Timer> timer = clock.make_timer();
  Options options;
  Duration step_time{};
  FairQueue<Step> steps{turn_time};
  WorkTracker tracker;
  Duration longest_wait{};
  Instant outside_since{};  // when the Wakeup was scheduled, after which the loop has not slept
  Duration other_work{};    // of no tenant, which no turn has made up for yet
  WorkClass last_tenant = WorkClass::none;
  Instant last_used = Instant::min();  // by that tenant
  Instant shared_until = Instant::min();
  bool shared = false;
  bool scheduled = false;  // a Wakeup is on its way or running
  unsigned polls_left = 0;
  unsigned inline_steps = 0;  // since the last turn
};

LoopQueue::LoopQueue(const asio::any_io_executor& executor, Clock& clock)
    : state_(std::make_shared<State>(executor, clock)) {}

bool LoopQueue::try_inline(StepSize size) {
  State& state = *state_;
  const WorkClass of = current_work_class;
  if (of == WorkClass::none && state.scheduled) state.add_other_work(exempt_request_time_max);
  if (of == WorkClass::none || !state.options.fair) return true;
  if (!is_tenant(of)) return false;
  if (std::exchange(state.last_tenant, of) != of)
    state.shared_until = state.last_used + sharing_time;
  state.last_used = state.clock.now();
  state.shared = state.last_used < state.shared_until;
  if (state.step_time != Duration()) return false;
  if (!state.shared && state.steps.empty()) return true;
  if (size == StepSize::large || state.inline_steps == inline_steps_per_turn || has_backlog())
    return false;
  ++state.inline_steps;
  state.schedule();
  return true;
}

void LoopQueue::push(std::move_only_function<void()> step, WorkStage stage) {
  state_->steps.push(current_work_class, stage,
                     {std::move(step), state_->clock.now(), state_->tracker.token()});
  state_->schedule();
}

Task<void> LoopQueue::turn(WorkStage stage) {
  auto enqueue = [this, stage](auto resume) { push(std::move(resume), stage); };
  return asio::async_initiate<const asio::use_awaitable_t<>, void()>(enqueue, asio::use_awaitable);
}

bool LoopQueue::is_shared() const { return state_->shared && state_->options.fair; }
// NOLINTNEXTLINE(readability-container-size-empty): empty() covers all classes.
bool LoopQueue::has_backlog() const { return state_->steps.size(current_work_class) > 0; }
Duration LoopQueue::take_longest_wait() { return std::exchange(state_->longest_wait, {}); }
WorkTracker& LoopQueue::tracker() { return state_->tracker; }
void LoopQueue::set_step_time(Duration time) { state_->step_time = time; }

void LoopQueue::configure(Options options) {
  state_->options = options;
  state_->steps.set_background_weight(options.background_weight);
}

}  // namespace ouro
