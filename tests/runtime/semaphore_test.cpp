#include "runtime/semaphore.hpp"

#include "base/random.hpp"
#include "runtime/coroutine.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/virtual_time.hpp"

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::semaphore_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("claims are granted in order of arrival, also if a later one would fit") {
  const Semaphore budget(10);
  std::string order;
  auto first = budget.enqueue(6, [&] { order += "1"; });
  auto second = budget.enqueue(10, [&] { order += "2"; });
  auto third = budget.enqueue(1, [&] { order += "3"; });
  CHECK(first.granted());
  CHECK_FALSE(third.granted());
  CHECK(budget.waiting() == 2);
  first.release();
  CHECK(order == "2");
  second.shrink(9);
  CHECK(order == "23");
  CHECK(budget.used() == 10);
}

TEST_CASE("a claim that leaves the queue lets those behind it proceed") {
  const Semaphore budget(10);
  const auto held = budget.enqueue(6, [] {});
  auto large = budget.enqueue(6, [] {});
  const auto small = budget.enqueue(4, [] {});
  large.release();
  CHECK(small.granted());
}

/// Claims that record the order in which they are granted after waiting.
struct Claims {
  Semaphore::Permit& add(char name, std::size_t units) {
    const WorkScope scope(static_cast<WorkClass>(name));
    return permits.emplace_back(budget.enqueue(units, [this, name] { order += name; }));
  }
  void drain() {
    for (std::size_t round = 0; round < permits.size(); ++round)
      for (Semaphore::Permit& permit : permits)
        if (permit.granted()) permit.release();
  }

  Semaphore budget;
  std::string order{};
  std::deque<Semaphore::Permit> permits{};
};

TEST_CASE("waiting classes are granted equal numbers of units", "[fair]") {
  Claims claims{Semaphore(6)};
  for (int i = 0; i < 4; ++i) claims.add('a', 6);
  for (int i = 0; i < 6; ++i) claims.add('b', 2);
  claims.drain();
  CHECK(claims.order == "abbbabbba");
}

TEST_CASE("an idle class takes free units that a busy one cannot use, but not for ever", "[fair]") {
  Claims claims{Semaphore(10)};
  for (int i = 0; i < 3; ++i) claims.add('a', 6);
  claims.permits.front().release();
  int passed = 0;
  for (; passed < 100 && claims.add('b', 1).granted(); ++passed) claims.permits.back().release();
  CHECK((passed >= 6 && passed <= 8));
  CHECK(claims.order == "a");  // a claim that did not wait gets no callback
}

TEST_CASE("a class that fills the queue does not shut out others, and the queue stays bounded",
          "[fair]") {
  Claims claims{Semaphore(1, 8)};
  for (int i = 0; i < 20; ++i) claims.add('a', 1);
  CHECK(claims.budget.waiting() == 8);
  claims.add('b', 1);
  CHECK(claims.budget.waiting() == 9);
  for (char name = 'c'; name <= 'z'; ++name) claims.add(name, 1);
  CHECK(claims.budget.waiting() == 16);
}

TEST_CASE("a claim larger than the budget runs alone") {
  const Semaphore budget(10);
  const auto huge = budget.enqueue(100, [] {});
  CHECK(huge.granted());
  CHECK_FALSE(budget.enqueue(1, [] {}).granted());
}

TEST_CASE("random claims never exceed the budget and all return to it") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const Semaphore budget(100);
    std::vector<Semaphore::Permit> permits(8);
    for (int step = 0; step < 200; ++step) {
      Semaphore::Permit& permit = permits[random.below(permits.size())];
      const WorkScope scope(static_cast<WorkClass>(random.below(4)));
      if (random.below(3) == 0)
        permit.shrink(random.below(50));
      else
        permit = budget.enqueue(1 + random.below(120), [] {});
      REQUIRE(budget.used() <= 100);
      REQUIRE((budget.waiting() == 0 || budget.used() > 0));
    }
    permits.clear();
    CHECK(budget.used() + budget.waiting() == 0);
  }
}

TEST_CASE("try_acquire neither queues nor overtakes a waiter") {
  const LoopSemaphore budget(10);
  const auto held = budget.try_acquire(6);
  CHECK(held.granted());
  CHECK_FALSE(budget.try_acquire(5).granted());
  CHECK(budget.waiting() == 0);
  const auto queued = budget.enqueue(5, [] {});
  CHECK_FALSE(budget.try_acquire(1).granted());
}

TEST_CASE("a permit grows only within the capacity, and consume() may exceed it") {
  const LoopSemaphore budget(10);
  auto growing = budget.consume(0);
  CHECK(growing.try_resize(10));
  CHECK_FALSE(growing.try_resize(11));
  CHECK(growing.try_resize(4));
  auto forced = budget.consume(20);
  CHECK(budget.used() == 24);
  CHECK_FALSE(budget.try_acquire(1).granted());
  forced.release();
  CHECK(budget.used() == 4);
}

TEST_CASE("a permit may outlive its semaphore") {
  auto permit = Semaphore(10).try_acquire(6);
  CHECK(permit.try_resize(10));
  CHECK_FALSE(permit.try_resize(11));
}

/// Work that takes a second each once it has its permit.
struct Bench : VirtualTime {
  LoopSemaphore semaphore{10, 3};
  std::string order;  // in which they were let in; a capital was refused

  Task<void> work(char name, std::size_t size, Duration timeout) {
    const LoopSemaphore::Permit permit =
        co_await semaphore.acquire(clock, size, clock.now() + timeout);
    const bool mine = permit.granted();
    order += mine ? name : static_cast<char>(name - 'a' + 'A');
    if (mine) co_await sleep_until(clock, clock.now() + 1s);
  }
  void begin(char name, std::size_t size, Duration timeout = 1min) {
    begun.push_back(sim::start(scheduler, life, count(name, size, timeout)));
    scheduler.run_for(1ms);
  }
  Task<bool> count(char name, std::size_t size, Duration timeout) {
    co_await work(name, size, timeout);
    co_return true;
  }
  std::vector<std::shared_ptr<const std::optional<bool>>> begun;
};

TEST_CASE("work that finds no room waits in line") {
  Bench bench;
  bench.begin('a', 6);
  bench.begin('b', 6);
  bench.begin('c', 1);  // there is room for it, and b came first
  CHECK(bench.order == "a");
  CHECK(bench.semaphore.waiting() == 2);
  bench.scheduler.run_for(1500ms);
  CHECK(bench.order.size() == 3);
  bench.scheduler.run_for(10s);
  CHECK(bench.semaphore.used() == 0);
}

TEST_CASE("what would wait in vain is refused, and those behind it go on") {
  Bench bench;
  bench.begin('a', 6);
  bench.begin('b', 6, 500ms);
  bench.begin('c', 1);
  bench.scheduler.run_for(600ms);
  CHECK(bench.order == "aBc");
  bench.begin('d', 10);
  bench.begin('e', 10);
  bench.begin('f', 10);
  bench.begin('g', 10);
  CHECK(bench.order == "aBcG");
  bench.scheduler.run_for(10s);
  CHECK(bench.order == "aBcGdef");
}

TEST_CASE("work larger than all the room goes alone") {
  Bench bench;
  bench.begin('a', 1);
  bench.begin('b', 100);
  bench.begin('c', 1);
  CHECK(bench.order == "a");
  bench.scheduler.run_for(1500ms);
  CHECK(bench.order == "ab");
  bench.scheduler.run_for(10s);
  CHECK(bench.order == "abc");
}

}  // namespace
}  // namespace ouro::semaphore_test
