#include "kv/flow/door.hpp"

#include "tests/support/catch.hpp"

#include <deque>

namespace ouro::kv::door_test {
namespace {

using namespace std::chrono_literals;

/// Clients that each ask again as soon as they were answered, or turned away, and a loop that is
/// always late.
struct Crowd {
  Counter refused;
  Door door{refused};
  std::deque<Door::Visit> inside;
  Instant now{1h};

  void come(std::size_t clients) {
    while (inside.size() < clients && door.open()) inside.emplace_back(door);
    for (std::size_t out = inside.size(); out < clients; ++out) door.turn_away();
  }
  /// `answered` of them in each hundredth of a second.
  void pass(Duration time, std::size_t clients, std::size_t answered, Duration late) {
    for (const Instant end = now + time; now < end; now += 10ms) {
      for (std::size_t i = 0; i < answered && !inside.empty(); ++i) inside.pop_front();
      come(clients);
      door.turn(now, late);
    }
  }
};

TEST_CASE("clients that wait for their answers are no overload, however slow the machine is") {
  Crowd crowd;
  crowd.pass(10s, 64, 1, 300ms);
  CHECK(crowd.refused.value() == 0);
}

TEST_CASE("no more are let in than will be answered soon") {
  Crowd crowd;
  crowd.pass(10s, 10'000, 20, 80ms);  // 2,000 a second: 1,000 in half of one
  CHECK(crowd.refused.value() > 0);
  CHECK(crowd.door.room() > 800);
  CHECK(crowd.door.room() < 1200);
  CHECK_FALSE(crowd.door.open());
  crowd.inside.clear();
  crowd.pass(10s, 1, 1, 0ms);
  CHECK(crowd.door.room() == 16'384);  // and all are welcome when the queue is gone
}

TEST_CASE("a queue that runs empty now and then, or a single long request, turns nobody away") {
  Crowd crowd;
  crowd.come(5000);
  const std::size_t room = crowd.door.room();
  for (int i = 0; i < 100; ++i, crowd.now += 10ms)
    crowd.door.turn(crowd.now, i % 5 == 0 ? 1ms : 80ms);
  CHECK(crowd.door.room() == room);
  crowd.now += 400ms;
  crowd.door.turn(crowd.now, 390ms);
  crowd.door.turn(crowd.now += 25ms, 0ms);
  CHECK(crowd.door.room() == room);
}

}  // namespace
}  // namespace ouro::kv::door_test
