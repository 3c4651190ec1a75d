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

TEST_CASE("bytes beyond the burst are a debt, also at more than a byte per nanosecond") {
  const Instant start(1h);
  for (const std::uint64_t rate : {1000ULL, 3'000'000'000ULL}) {
    RateLimiter limiter(rate);
    limiter.charge(start, rate);
    CHECK((limiter.debt(start) == 0s));
    limiter.charge(start, 2 * rate);
    CHECK((limiter.debt(start + 500ms) == 1500ms));
    CHECK((limiter.debt(start + 2s) == 0s));
  }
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
