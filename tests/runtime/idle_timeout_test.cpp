// When a call with an idle timeout ends, for literal samples of its connection.
#include "runtime/idle_timeout.hpp"

#include "tests/support/catch.hpp"

#include <functional>

namespace ouro::idle_timeout_test {

constexpr std::uint64_t request_end = 50, never = 1000;

/// The second, counted from 1, in which a call with a timeout of 8 s expires.
std::uint64_t expiry(const std::function<ConnectionProgress(std::uint64_t)>& progress_at) {
  IdleTimeout timeout(std::chrono::seconds(8), request_end);
  std::uint64_t second = 1;
  while (second < never && !timeout.expired(progress_at(second))) ++second;
  return second;
}

TEST_CASE("a call on a connection that moves nothing expires after its timeout", "[narrow]") {
  CHECK(expiry([](std::uint64_t) { return ConnectionProgress{}; }) == 8);
}

TEST_CASE("sent bytes extend a call up to the end of its own request", "[narrow]") {
  CHECK(expiry([](std::uint64_t second) {
          return ConnectionProgress{second, 0, second, 0};
        }) == request_end + 8);
}

TEST_CASE("responses that may be ahead of a call's own extend it", "[narrow]") {
  CHECK(expiry([](std::uint64_t second) {
          return ConnectionProgress{request_end, second, second, 1};
        }) == never);
}

TEST_CASE("a call without a response expires although later calls get theirs", "[narrow]") {
  CHECK(expiry([](std::uint64_t second) {
          return ConnectionProgress{request_end, second, second, second};
        }) == 10);
}

}  // namespace ouro::idle_timeout_test
