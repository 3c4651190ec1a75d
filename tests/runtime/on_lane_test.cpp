#include "runtime/on_lane.hpp"

#include "sim/clock.hpp"
#include "sim/lane.hpp"
#include "sim/run.hpp"
#include "tests/support/catch.hpp"

#include <memory>
#include <optional>
#include <vector>

namespace ouro::on_lane_test {
namespace {

using namespace std::chrono_literals;

using Answer = std::shared_ptr<const std::optional<Result<int>>>;

/// A lane that stands still until the test lets it go on, and who waits for it.
struct Waiting {
  Answer ask(Duration time) {
    const Deadline until{&clock, clock.now() + time};
    auto work = [this] { return Result<int>(++begun); };
    return sim::start(scheduler, sim::outside, on_lane<int>(lane, line, until, work));
  }
  void pass(Duration time) { scheduler.run_for(time); }

  sim::Scheduler scheduler{1};
  sim::SimClock clock{scheduler, sim::outside};
  sim::QueueLane lane;
  Semaphore line{lane_queue_max};
  int begun = 0;
};

ErrorCode code_of(const Answer& answer) {
  REQUIRE(answer->has_value());
  REQUIRE_FALSE(**answer);
  return (**answer).error().code;
}

TEST_CASE("work that is done in time is answered") {
  Waiting w;
  const Answer answer = w.ask(1s);
  w.pass(1ms);
  CHECK_FALSE(answer->has_value());
  REQUIRE(w.lane.run_one());
  w.pass(1ms);
  REQUIRE(answer->has_value());
  CHECK(***answer == 1);
}

TEST_CASE("nobody waits longer for a lane than he has patience, and late work is not begun") {
  Waiting w;
  const Answer soon = w.ask(100ms), later = w.ask(1min);
  w.pass(101ms);
  CHECK(code_of(soon) == ErrorCode::timeout);
  CHECK_FALSE(later->has_value());
  w.lane.run_all();
  w.pass(1ms);
  CHECK(w.begun == 1);
  REQUIRE(later->has_value());
  CHECK((**later).has_value());
}

TEST_CASE("a lane's line is as long as what waits in it, whoever has gone meanwhile") {
  Waiting w;
  for (std::size_t place = 0; place < lane_queue_max; ++place) w.ask(100ms);
  w.pass(1s);
  const Answer refused = w.ask(100ms);
  w.pass(1ms);
  CHECK(code_of(refused) == ErrorCode::busy);
  w.lane.run_all();
  const Answer taken = w.ask(100ms);
  w.pass(1ms);
  w.lane.run_all();
  w.pass(1ms);
  REQUIRE(taken->has_value());
  CHECK((**taken).has_value());
}

}  // namespace
}  // namespace ouro::on_lane_test
