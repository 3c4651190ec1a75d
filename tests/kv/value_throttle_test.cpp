#include "kv/flow/value_throttle.hpp"

#include "runtime/coroutine.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/virtual_time.hpp"

#include <chrono>

namespace ouro::kv::value_throttle_test {
namespace {

struct ThrottledEngine : VirtualTime {
  /// Keeps the permit for a second, as a slow commit does.
  Task<bool> write(std::size_t bytes) {
    const Instant deadline = clock.now() + std::chrono::seconds(4);
    const Semaphore::Permit permit = co_await throttle.admit_write(clock, bytes, deadline);
    ++admitted;
    co_await sleep_until(clock, clock.now() + std::chrono::seconds(1));
    co_return permit.granted();
  }
  void begin(std::size_t bytes) { sim::start(scheduler, life, write(bytes)); }
  int admitted_after(int milliseconds) {
    scheduler.run_for(std::chrono::milliseconds(milliseconds));
    return admitted;
  }

  engine::Pressure pressure;
  ValueThrottle throttle{{.committing = 100, .reading = 10}, [this] { return pressure; }};
  int admitted = 0;
};

TEST_CASE("large writes beyond the commit budget wait for earlier ones") {
  ThrottledEngine node;
  for (int i = 0; i < 5; ++i) node.begin(50);
  CHECK(node.admitted_after(500) == 2);
  CHECK(node.admitted_after(1000) == 4);
  CHECK(node.admitted_after(3000) == 5);
}

TEST_CASE("a large write waits for a flush backlog, at most until its deadline") {
  ThrottledEngine node;
  node.pressure = {1000, "memtables"};
  node.begin(10);
  CHECK(node.admitted_after(3000) == 0);
  SECTION("the backlog clears") {
    node.pressure = {};
    CHECK(node.admitted_after(100) == 1);
  }
  SECTION("it stays") { CHECK(node.admitted_after(1100) == 1); }
  node.admitted_after(2000);
}

TEST_CASE("a large write leaves headroom to small ones for half of its time") {
  ThrottledEngine node;
  node.pressure = {750, "level 0"};
  node.begin(10);
  CHECK(node.admitted_after(1900) == 0);
  CHECK(node.admitted_after(200) == 1);
  node.admitted_after(2000);
}

TEST_CASE("a large read waits for the memory of earlier reads, at most until its deadline") {
  ThrottledEngine node;
  Semaphore::Permit first = node.throttle.reading().try_acquire(8);
  CHECK(first.granted());
  CHECK_FALSE(node.throttle.reading().try_acquire(8).granted());
  const auto read = [&node](int seconds) {
    const Instant deadline = node.clock.now() + std::chrono::seconds(seconds);
    return sim::start(node.scheduler, node.life,
                      node.throttle.reading().acquire(node.clock, 8, deadline));
  };
  auto hurried = read(1);
  const auto patient = read(10);
  node.admitted_after(2000);
  CHECK_FALSE(hurried->value().granted());
  hurried.reset();
  CHECK_FALSE(patient->has_value());
  first.release();
  node.admitted_after(1);
  CHECK(patient->value().granted());
}

TEST_CASE("a large write does not wait for a full disk") {
  ThrottledEngine node;
  node.pressure = {1000, "disk space"};
  node.begin(10);
  CHECK(node.admitted_after(1) == 1);
  node.admitted_after(2000);
}

}  // namespace
}  // namespace ouro::kv::value_throttle_test
