#include "runtime/read_pool.hpp"

#include "tests/support/catch.hpp"
#include "tests/support/step_timers.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace ouro::read_pool_test {
namespace {

using namespace std::chrono_literals;

/// Runs a job when the test says so.
class HandLane final : public Lane {
 public:
  explicit HandLane(std::vector<HandLane*>& all) { all.push_back(this); }
  void post(Job job) override { jobs_.push_back(std::move(job)); }
  void run_one() {
    Job job = std::move(jobs_.front());
    jobs_.pop_front();
    job();
  }
  std::size_t waiting() const { return jobs_.size(); }

 private:
  std::deque<Job> jobs_;
};

struct Pool {
  explicit Pool(std::size_t count) {
    std::vector<std::unique_ptr<Lane>> owned;
    owned.reserve(count);
    for (std::size_t i = 0; i < count; ++i) owned.push_back(std::make_unique<HandLane>(lanes));
    pool = std::make_unique<ReadPool>(std::move(owned), clock);
  }
  HandLane& busy() {
    for (HandLane* lane : lanes)
      if (lane->waiting() > 0) return *lane;
    throw std::runtime_error("no lane has anything to do");
  }
  void run_all() {
    while (std::ranges::any_of(lanes, &HandLane::waiting)) busy().run_one();
  }
  /// Starts work that never ends by itself, in steps of 100 ms.
  void start_steps(Duration timeout, bool may_be_short) {
    const auto step = [this, may_be_short](const StepTimer& timer) {
      ++steps;
      clock.time += 100ms;
      return may_be_short && timer.is_late();
    };
    run_steps(*pool, {&clock, clock.time + timeout}, step,
              [this](const Result<Duration>& waited) { outcomes.push_back(waited); });
  }

  unsigned steps = 0;
  std::vector<Result<Duration>> outcomes;
  HandClock clock;
  std::vector<HandLane*> lanes;
  std::unique_ptr<ReadPool> pool;
};

TEST_CASE("jobs go to lanes that are free, and a lane that is held up holds up none of them") {
  Pool p(2);
  std::vector<int> ran;
  for (int job = 0; job < 5; ++job) p.pool->post([&ran, job] { ran.push_back(job); });
  CHECK(p.lanes[0]->waiting() == 1);
  CHECK(p.lanes[1]->waiting() == 1);
  // One of them stands still: the other does all the rest.
  HandLane& moves = p.busy();
  while (moves.waiting() > 0) moves.run_one();
  CHECK(ran.size() == 4);
  p.busy().run_one();
  CHECK(ran.size() == 5);
  for (const HandLane* lane : p.lanes) CHECK(lane->waiting() == 0);
}

TEST_CASE("jobs begin in the order posted, and may post more") {
  Pool p(1);
  std::vector<int> ran;
  p.pool->post([&] {
    ran.push_back(0);
    p.pool->post([&] { ran.push_back(2); });
  });
  p.pool->post([&] { ran.push_back(1); });
  while (p.lanes[0]->waiting() > 0) p.lanes[0]->run_one();
  CHECK(ran == std::vector<int>{0, 1, 2});
}

TEST_CASE("what still waits when the lanes go is let go of unrun") {
  Pool p(2);
  const auto owned = std::make_shared<int>(1);
  for (int job = 0; job < 10; ++job) p.pool->post([owned] { ++*owned; });
  CHECK(owned.use_count() == 11);
  p.pool.reset();
  CHECK(owned.use_count() == 1);
  CHECK(*owned == 1);
}

TEST_CASE("long jobs leave half of the lanes to the lookups of their class") {
  Pool p(4);
  for (int job = 0; job < 64; ++job) p.pool->long_jobs().post([] {});
  CHECK(std::ranges::count_if(p.lanes, &HandLane::waiting) == 2);
  p.pool->post([] {});
  CHECK(std::ranges::count_if(p.lanes, &HandLane::waiting) == 3);
}

TEST_CASE("on a single lane, lookups and long jobs alternate") {
  Pool p(1);
  std::string ran;
  for (int job = 0; job < 3; ++job) p.pool->post([&ran] { ran += 's'; });
  for (int job = 0; job < 3; ++job) p.pool->long_jobs().post([&ran] { ran += 'l'; });
  p.run_all();
  CHECK(ran == "slslsl");
}

TEST_CASE("a page of another class waits for one step, and the wait is counted") {
  Pool p(1);
  for (int page = 0; page < 9; ++page) p.start_steps(1min, true);
  const WorkScope scope(WorkClass::first_tenant);
  p.pool->long_jobs().post([&p] { CHECK(p.steps == 1); });
  p.busy().run_one();
  CHECK(p.pool->waits().counts().percentile(1) / 10'000'000 >= 9);
  p.run_all();
}

TEST_CASE("stepped work is asked to end after half a second, before new work begins") {
  Pool p(1);
  p.start_steps(5s, true);
  p.start_steps(5s, true);
  p.run_all();
  CHECK(p.steps == 6);
  CHECK(*p.outcomes.at(0) == 0s);
  CHECK(*p.outcomes.at(1) == 500ms);
}

TEST_CASE("stepped work stops at its deadline") {
  Pool p(1);
  p.start_steps(250ms, false);
  for (int job = 0; job < 4; ++job) p.busy().run_one();
  CHECK(p.steps == 3);
  CHECK(p.outcomes.at(0).error().code == ErrorCode::timeout);
}

TEST_CASE("under overload, work does not begin shortly before its deadline") {
  Pool p(1);
  for (int page = 0; page < 30; ++page) p.start_steps(2s, true);
  for (int page = 0; page < 30; ++page) p.start_steps(1min, true);
  while (p.outcomes.size() < 30) p.busy().run_one();
  CHECK(p.clock.time == Instant(1600ms));
  CHECK(p.outcomes.back().error().code == ErrorCode::busy);
}

TEST_CASE("a queue that cannot meet a deadline refuses at once, and only the class that fills it") {
  Pool p(1);
  p.start_steps(5s, false);
  p.run_all();
  for (int page = 0; page < 30; ++page) p.start_steps(1min, true);
  p.start_steps(2s, true);
  CHECK(p.outcomes.at(1).error().code == ErrorCode::busy);
  const WorkScope scope(WorkClass::first_tenant);
  p.start_steps(2s, true);
  CHECK(p.outcomes.size() == 2);
}

}  // namespace
}  // namespace ouro::read_pool_test
