// When a recurring failure counts as lasting.
#include "server/repeated_failure.hpp"

#include "tests/support/catch.hpp"

namespace ouro::server::repeated_failure_test {
namespace {

using namespace std::chrono_literals;

constexpr RepeatedFailure::Time start{1h};

TEST_CASE("neither a burst of failures nor isolated ones last") {
  RepeatedFailure failure(15s);
  for (int i = 0; i < 100; ++i) failure.note("burst", start + i * 10ms);
  CHECK_FALSE(failure.lasting(start + 6s));
  for (int i = 1; i <= 5; ++i) failure.note("isolated", start + i * 1min);
  CHECK_FALSE(failure.lasting(start + 5min));
}

TEST_CASE("a series of failures lasts until it pauses or is cleared") {
  RepeatedFailure failure(15s);
  for (const auto time : {0s, 3s, 6s}) failure.note("refused", start + time);
  CHECK(failure.lasting(start + 20s) == "refused");
  CHECK_FALSE(failure.lasting(start + 21s));
  failure.clear();
  CHECK_FALSE(failure.lasting(start + 7s));
}

}  // namespace
}  // namespace ouro::server::repeated_failure_test
