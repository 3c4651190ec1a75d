#include "security/rate_limiter.hpp"

#include "tests/support/catch.hpp"

#include <chrono>

namespace ouro::security::rate_limiter_test {
namespace {

using namespace std::chrono_literals;

unsigned admitted(RateLimiter& limiter, Instant now) {
  unsigned count = 0;
  for (int i = 0; i < 100; ++i) count += limiter.admit(now) == Duration() ? 1 : 0;
  return count;
}

TEST_CASE("a limiter admits one second's worth at once, and then its rate") {
  RateLimiter limiter(10);
  const Instant start(1h);
  CHECK(admitted(limiter, start) == 10);
  CHECK((limiter.admit(start) == 100ms));
  CHECK(admitted(limiter, start + 350ms) == 3);
  CHECK(admitted(limiter, start + 1h) == 10);
}

TEST_CASE("charged operations delay later requests") {
  RateLimiter limiter(10);
  const Instant start(1h);
  limiter.charge(start, 30);
  CHECK(admitted(limiter, start + 2s) == 0);
  CHECK(admitted(limiter, start + 2500ms) == 5);
}

}  // namespace
}  // namespace ouro::security::rate_limiter_test
