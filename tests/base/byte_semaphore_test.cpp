#include "base/byte_semaphore.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::byte_semaphore_test {
namespace {

TEST_CASE("claims are granted in order of arrival, also if a later one would fit") {
  const ByteSemaphore budget(10);
  std::string order;
  auto first = budget.acquire(6, [&] { order += "1"; });
  auto second = budget.acquire(10, [&] { order += "2"; });
  auto third = budget.acquire(1, [&] { order += "3"; });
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
  const ByteSemaphore budget(10);
  const auto held = budget.acquire(6, [] {});
  auto large = budget.acquire(6, [] {});
  const auto small = budget.acquire(4, [] {});
  large.release();
  CHECK(small.granted());
}

TEST_CASE("a claim larger than the budget runs alone") {
  const ByteSemaphore budget(10);
  const auto huge = budget.acquire(100, [] {});
  CHECK(huge.granted());
  CHECK_FALSE(budget.acquire(1, [] {}).granted());
}

TEST_CASE("random claims never exceed the budget and all return to it") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    SeededRandom random(seed);
    const ByteSemaphore budget(100);
    std::vector<ByteSemaphore::Permit> permits(8);
    for (int step = 0; step < 200; ++step) {
      ByteSemaphore::Permit& permit = permits[random.below(permits.size())];
      if (random.below(3) == 0)
        permit.shrink(random.below(50));
      else
        permit = budget.acquire(1 + random.below(120), [] {});
      REQUIRE(budget.used() <= 100);
      REQUIRE((budget.waiting() == 0 || budget.used() > 0));
    }
    permits.clear();
    CHECK(budget.used() + budget.waiting() == 0);
  }
}

}  // namespace
}  // namespace ouro::byte_semaphore_test
