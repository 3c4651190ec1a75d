// The runner of background workers, and the status that it reports.
#include "runtime/worker.hpp"
#include "runtime/backoff.hpp"
#include "sim/clock.hpp"
#include "sim/run.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/timer_loop.hpp"

#include <vector>

namespace ouro::worker_test {
namespace {

using namespace std::chrono_literals;
using Events = std::vector<WorkerEvent>;

struct Bench {
  Bench() {
    loop.workers().set_listener(
        [this](WorkerEvent event, const WorkerStatus&) { events.push_back(event); });
    worker.start();
  }
  ~Bench() { scheduler.kill(life); }

  Task<WorkerStep> step() {
    if (step_time > Duration()) co_await sleep_until(clock, clock.now() + step_time);
    ++steps;
    co_return result;
  }
  WorkerStatus after(Duration time) {
    scheduler.run_for(time);
    return loop.workers().statuses(clock.now()).at(0);
  }

  sim::Scheduler scheduler{1};
  sim::Life life = scheduler.new_life();
  sim::SimClock clock{scheduler, life};
  TimerLoop loop{scheduler.executor(life), clock};
  WorkerStep result = WorkerStep::idle(10s);
  Duration step_time{};
  int steps = 0;
  Events events;
  FunctionWorker worker{"test", loop, [this] { return step(); }, 2s};
};

TEST_CASE("a worker steps after its delay, after each pause, and when it is woken", "[worker]") {
  Bench bench;
  CHECK(bench.after(1s).steps == 0);
  CHECK(bench.after(2s).steps == 1);
  CHECK(bench.after(20s).steps == 3);
  bench.worker.wake();
  CHECK(bench.after(1s).steps == 4);
  CHECK(bench.events.empty());
}

TEST_CASE("closing a worker waits for its step and ignores the result", "[worker]") {
  Bench bench;
  bench.step_time = 5s;
  bench.result = WorkerStep::failed("shutting down", 1s);
  CHECK(bench.after(4s).state == WorkerState::busy);
  REQUIRE(sim::run(bench.scheduler, bench.life, bench.worker.close(), 1min));
  CHECK(bench.steps == 1);
  bench.worker.start();
  CHECK(bench.after(1min).errors == 0);
  CHECK(bench.steps == 1);
}

TEST_CASE("a finished worker runs again only when it is started", "[worker]") {
  Bench bench;
  bench.result = WorkerStep::finished();
  CHECK(bench.after(1min).steps == 1);
  bench.worker.start();
  bench.worker.start();
  CHECK(bench.after(1min).steps == 2);
}

TEST_CASE("a worker that keeps failing is logged sparingly and becomes stuck", "[worker]") {
  Bench bench;
  bench.result = WorkerStep::of(Error{ErrorCode::io, "bad sector"}, 1s);
  CHECK_FALSE(bench.after(4min).stuck);
  CHECK(bench.after(2min).stuck);
  bench.result = WorkerStep::unchanged(1s);
  CHECK(bench.after(1min).reason == "bad sector");
  CHECK_FALSE(bench.after(1s).last_success.has_value());
  bench.result = WorkerStep::idle(1s);
  const WorkerStatus status = bench.after(5s);
  CHECK_FALSE(status.stuck);
  CHECK(status.reason.empty());
  CHECK(status.last_error == "bad sector");
  CHECK(status.last_success.has_value());
  CHECK(bench.events == Events{WorkerEvent::failed, WorkerEvent::failing, WorkerEvent::recovered});
}

TEST_CASE("a worker is stuck after a long wait or step, but not while paused", "[worker]") {
  Bench bench;
  bench.result = WorkerStep::paused("by hand", 10min);
  CHECK_FALSE(bench.after(7h).stuck);
  SECTION("wait") { bench.result = WorkerStep::of(Error{ErrorCode::unreachable, "n2"}, 10min); }
  SECTION("step") { bench.step_time = 24h; }
  CHECK_FALSE(bench.after(5h).stuck);
  CHECK(bench.after(2h).stuck);
  CHECK(bench.after(1s).errors == 0);
}

TEST_CASE("the workers of several loops are reported as the worst of them", "[worker]") {
  const std::vector<WorkerStatus> merged = merge_workers({{.name = "b",
                                                           .last_success = Instant(9s),
                                                           .last_error_at = Instant(8s),
                                                           .last_error = "late",
                                                           .errors = 1},
                                                          {.name = "b",
                                                           .state = WorkerState::waiting,
                                                           .reason = "n2",
                                                           .last_success = Instant(1s),
                                                           .errors = 2},
                                                          {.name = "a"}});
  REQUIRE(merged.size() == 2);
  CHECK(merged[1].reason == "n2");
  CHECK((merged[1].last_success == Instant(1s)));
  CHECK(merged[1].last_error == "late");
  CHECK(merged[1].errors == 3);
}

TEST_CASE("a backoff doubles up to its limit until it is reset", "[worker]") {
  Backoff backoff(1s, 3s);
  for (const Duration expected : {1s, 2s, 3s, 3s}) CHECK(backoff.next() == expected);
  backoff.reset();
  CHECK(backoff.next() == 1s);
}

}  // namespace
}  // namespace ouro::worker_test
