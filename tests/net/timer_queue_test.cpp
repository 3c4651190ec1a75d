// The timers of a real event loop.
#include "base/random.hpp"
#include "net/os/io_clock.hpp"
#include "tests/support/catch.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <vector>

namespace ouro::net::timer_queue_test {
namespace {

using namespace std::chrono_literals;

struct TimerLoop {
  asio::io_context context{1};
  IoClock clock{context.get_executor()};
};

TEST_CASE("timers fire in the order of their deadlines, except those that are destroyed") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    TimerLoop loop;
    SeededRandom random(seed);
    const Instant past = loop.clock.now() - 1s;
    std::vector<std::unique_ptr<Timer>> timers;
    std::vector<Instant> dues, wanted, fired;
    for (int i = 0; i < 100; ++i) {
      const Instant due = dues.emplace_back(past + Duration(random.below(1000)));
      timers.push_back(loop.clock.make_timer());
      timers.back()->call_at(due, [&fired, due] { fired.push_back(due); });
    }
    for (std::size_t i = 0; i < timers.size(); ++i)
      random.one_in(2) ? timers[i].reset() : wanted.push_back(dues[i]);
    loop.context.run();
    std::ranges::sort(wanted);
    CHECK(fired == wanted);
  }
}

TEST_CASE("a woken timer calls back once, later, and leaves the loop nothing to wait for") {
  TimerLoop loop;
  const std::unique_ptr<Timer> timer = loop.clock.make_timer();
  int calls = 0;
  timer->call_at(loop.clock.now() + 1h, [&calls] { ++calls; });
  timer->wake();
  timer->wake();
  CHECK(calls == 0);
  loop.context.run_for(1min);
  CHECK(loop.context.stopped());
  CHECK(calls == 1);
}

TEST_CASE("a callback that is ready is dropped with its timer") {
  TimerLoop loop;
  std::unique_ptr<Timer> first = loop.clock.make_timer(), second = loop.clock.make_timer();
  bool called = false;
  first->call_soon([&] {
    second.reset();
    first.reset();
  });
  second->call_soon([&called] { called = true; });
  loop.context.run();
  CHECK_FALSE(called);
  CHECK(first == nullptr);
}

TEST_CASE("work that is always ready does not keep other handlers from the loop") {
  TimerLoop loop;
  const std::unique_ptr<Timer> timer = loop.clock.make_timer();
  bool other_ran = false;
  int rounds = 0;
  const std::function<void()> again = [&] {
    if (!other_ran && ++rounds < 1000) timer->call_soon(again);
  };
  timer->call_soon(again);
  asio::post(loop.context, [&other_ran] { other_ran = true; });
  loop.context.run();
  CHECK(rounds < 10);
}

}  // namespace
}  // namespace ouro::net::timer_queue_test
