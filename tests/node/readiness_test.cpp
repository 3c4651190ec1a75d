// Who deals out clients is told before a node ends, and nobody else is waited for.
#include "node/readiness.hpp"
#include "tests/support/catch.hpp"

namespace ouro::node::readiness_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant start{100s};

TEST_CASE("a node is ready until it retires") {
  Readiness readiness;
  CHECK(readiness.problems(start).empty());
  readiness.retire();
  CHECK_FALSE(readiness.problems(start).empty());
}

TEST_CASE("who asks regularly is waited for until it was told") {
  Readiness readiness;
  for (int i = 0; i < 3; ++i) readiness.problems(start + i * 5s);
  readiness.retire();
  CHECK_FALSE(readiness.was_told(start + 11s));
  readiness.problems(start + 15s);
  CHECK_FALSE(readiness.was_told(start + 15s));  // its clients are still on their way here
  readiness.problems(start + 15s + 50ms);
  CHECK(readiness.was_told(start + 15s + 500ms));
}

TEST_CASE("clients that still come are served on, but not for ever") {
  Readiness readiness;
  for (int i = 0; i < 3; ++i) readiness.problems(start + i * 100ms);
  readiness.retire();
  readiness.problems(start + 300ms);
  readiness.served(start + 390ms);  // sent here before all of the balancer knew
  CHECK_FALSE(readiness.was_told(start + 850ms));
  CHECK(readiness.was_told(start + 890ms));
  for (Duration later = 500ms; later < 10s; later += 50ms) readiness.served(start + later);
  CHECK(readiness.was_told(start + 10s));
}

TEST_CASE("nobody is waited for where nobody asks, or not any more") {
  Readiness readiness;
  readiness.retire();
  CHECK(readiness.was_told(start));
  Readiness polled;
  for (int i = 0; i < 3; ++i) polled.problems(start + i * 50ms);
  polled.retire();
  CHECK_FALSE(polled.was_told(start + 1s));
  CHECK(polled.was_told(start + 5s));
}

}  // namespace
}  // namespace ouro::node::readiness_test
