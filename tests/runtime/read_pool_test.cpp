#include "runtime/read_pool.hpp"

#include "tests/support/catch.hpp"
#include "tests/support/step_timers.hpp"

#include <deque>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

namespace ouro::read_pool_test {
namespace {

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
    for (std::size_t i = 0; i < count; ++i) owned.push_back(std::make_unique<HandLane>(lanes));
    pool = std::make_unique<ReadPool>(std::move(owned), clock);
  }
  HandLane& busy() {
    for (HandLane* lane : lanes)
      if (lane->waiting() > 0) return *lane;
    throw std::runtime_error("no lane has anything to do");
  }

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

}  // namespace
}  // namespace ouro::read_pool_test
