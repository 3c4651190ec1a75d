#include "kv/flow/turns.hpp"

#include "runtime/coroutine.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/virtual_time.hpp"

#include <string>
#include <vector>

namespace ouro::kv::turns_test {
namespace {

using namespace std::chrono_literals;

/// Work that takes a second each once its turn has come.
struct Bench : VirtualTime {
  Turns turns{clock, 10, 3};
  std::string order;  // in which they were let in; a capital was refused

  Task<void> work(char name, std::size_t size, Duration patience) {
    Turns::Turn turn(turns, size);
    const bool mine = co_await turn.comes(clock.now() + patience);
    order += mine ? name : static_cast<char>(name - 'a' + 'A');
    if (mine) co_await sleep_until(clock, clock.now() + 1s);
  }
  void begin(char name, std::size_t size, Duration patience = 1min) {
    begun.push_back(sim::start(scheduler, life, count(name, size, patience)));
    scheduler.run_for(1ms);
  }
  Task<bool> count(char name, std::size_t size, Duration patience) {
    co_await work(name, size, patience);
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
  CHECK(bench.turns.waiting() == 2);
  bench.scheduler.run_for(1500ms);
  CHECK(bench.order.size() == 3);
  bench.scheduler.run_for(10s);
  CHECK(bench.turns.used() == 0);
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
}  // namespace ouro::kv::turns_test
