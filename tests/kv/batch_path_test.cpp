#include "kv/coordinator/batch_path.hpp"

#include "runtime/coroutine.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/virtual_time.hpp"

#include <algorithm>

namespace batch_path_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using namespace std::chrono_literals;

/// Operations that take a second each, and are counted.
struct Bench : VirtualTime {
  Nursery nursery{scheduler.executor(life), clock};
  LoopQueue queue{scheduler.executor(life), clock};
  BatchPath batches{clock, nursery, queue};
  std::size_t begun = 0, at_once = 0, most_at_once = 0, ended = 0;

  Task<void> operation() {
    ++begun;
    most_at_once = std::max(most_at_once, ++at_once);
    co_await sleep_until(clock, clock.now() + 1s);
    --at_once;
    ++ended;
  }
  std::vector<Task<void>> operations(std::size_t count) {
    std::vector<Task<void>> tasks;
    for (std::size_t i = 0; i < count; ++i) tasks.push_back(operation());
    return tasks;
  }
};

}  // namespace

TEST_CASE("a batch ends when all of its operations have") {
  Bench bench;
  const auto run =
      sim::run(bench.scheduler, bench.life, bench.batches.run(bench.operations(200)), 1min);
  REQUIRE((run && *run));
  CHECK(bench.ended == 200);
  const auto none = sim::run(bench.scheduler, bench.life, bench.batches.run({}), 1min);
  CHECK((none && *none));
}

TEST_CASE("a batch has many operations under way, and not all") {
  Bench bench;
  sim::run(bench.scheduler, bench.life, bench.batches.run(bench.operations(1000)), 1min);
  CHECK(bench.ended == 1000);
  CHECK(bench.most_at_once == 64);
}

TEST_CASE("too many operations are refused before one is begun") {
  Bench bench;
  const auto large =
      sim::run(bench.scheduler, bench.life, bench.batches.run(bench.operations(1001)), 1min);
  CHECK(large->error().code == FailureCode::invalid_argument);
  CHECK(bench.begun == 0);

  std::vector<std::shared_ptr<const std::optional<Outcome<void>>>> running;
  for (int i = 0; i < 9; ++i)
    running.push_back(
        sim::start(bench.scheduler, bench.life, bench.batches.run(bench.operations(1000))));
  bench.scheduler.run_for(10min);
  std::size_t refused = 0;
  for (const auto& batch : running) {
    REQUIRE(batch->has_value());
    if (**batch) continue;
    ++refused;
    CHECK((*batch)->error().code == FailureCode::overloaded);
    CHECK((*batch)->error().retryable);
  }
  CHECK(refused == 1);
  CHECK(bench.ended == 8000);
  CHECK(bench.most_at_once == 256);
}

TEST_CASE("a small batch does not wait for large ones") {
  Bench bench;
  std::vector<std::shared_ptr<const std::optional<Outcome<void>>>> large;
  for (int i = 0; i < 7; ++i)
    large.push_back(
        sim::start(bench.scheduler, bench.life, bench.batches.run(bench.operations(1000))));
  bench.scheduler.run_for(1500ms);
  const auto small =
      sim::run(bench.scheduler, bench.life, bench.batches.run(bench.operations(2)), 3s);
  CHECK((small && *small));
  bench.scheduler.run_for(10min);
}

}  // namespace batch_path_test
