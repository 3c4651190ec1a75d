// What time a node goes by whose wall clock contradicts those of others.
#include "kv/model/clock_check.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace ouro::kv::clock_check_test {
namespace {

using namespace std::chrono_literals;

constexpr WallTime second = 1'000'000, noon = 1'700'000'000 * second, day = 24 * 3600 * second;

struct SetClock final : Clock {
  Instant now() const override { return instant; }
  WallTime wall() const override { return time; }
  std::unique_ptr<Timer> make_timer() override { return nullptr; }

  Instant instant{1h};
  WallTime time = noon;
};

struct Checked {
  bool goes_by(WallTime earliest, WallTime latest) const {
    const TimeSpan span = check.span();
    return span.earliest == earliest && span.latest == latest;
  }
  SetClock clock;
  ClockCheck check{clock};
};

TEST_CASE("who has heard nobody goes by its own clock, and is in doubt") {
  const Checked t;
  CHECK(t.goes_by(noon, noon));
  CHECK(t.check.heard_none());
  CHECK(t.check.in_doubt());
}

TEST_CASE("clocks that differ by less than a minute are all right") {
  Checked t;
  t.check.heard(n1, noon - 59 * second);
  t.check.heard(n2, noon + 59 * second);
  CHECK(t.goes_by(noon, noon));
  CHECK_FALSE(t.check.in_doubt());
}

// Ahead its values won for hours; behind it wrote some that had ended at once.
TEST_CASE("a node whose clock is far from most others goes by theirs") {
  const WallTime others = GENERATE(noon - day, noon + day);
  Checked t;
  t.check.heard(n1, others);
  t.check.heard(n2, others);
  CHECK(t.goes_by(others, others));
  CHECK(t.check.in_doubt());
}

// Others may have been ahead when they were heard, and what is dropped is gone everywhere.
TEST_CASE("nothing has expired before it has by this node's own clock") {
  Checked t;
  t.check.heard(n1, noon + day);
  t.check.heard(n2, noon + day);
  CHECK(t.check.time_to_drop() == noon);
  t.check.heard(n1, noon - day);
  t.check.heard(n2, noon - day);
  CHECK(t.check.time_to_drop() == noon - day);
}

TEST_CASE("one clock that is wrong leads nobody astray") {
  Checked t;
  t.check.heard(n1, noon + day);
  t.check.heard(n2, noon);
  CHECK(t.goes_by(noon, noon));
}

TEST_CASE("of two clocks that contradict each other either may be right") {
  Checked t;
  t.check.heard(n1, noon + day);
  CHECK(t.goes_by(noon, noon + day));
  t.check.heard(n1, noon - day);
  CHECK(t.goes_by(noon - day, noon));
}

TEST_CASE("a clock that was set right is believed at once, also if nobody can be asked") {
  Checked t;
  t.clock.time = noon + day;
  t.check.heard(n1, noon);
  t.clock.instant += 1h;
  t.clock.time = noon + 3600 * second;
  CHECK(t.goes_by(t.clock.time, t.clock.time));
}

TEST_CASE("a machine that slept does not go by what it heard before") {
  Checked t;
  t.check.heard(n1, noon);
  t.check.heard(n2, noon);
  t.clock.time += 3600 * second;  // and the monotonic clock stood still
  CHECK(t.goes_by(t.clock.time, t.clock.time));
  CHECK(t.check.heard_none());
  t.check.heard(n1, t.clock.time);
  CHECK_FALSE(t.check.in_doubt());
}

TEST_CASE("what others said long ago counts until somebody is heard again") {
  Checked t;
  t.check.heard(n1, noon + day);
  t.check.heard(n2, noon + day);
  t.clock.instant += 61s;
  t.clock.time += 61 * second;
  CHECK(t.check.in_doubt());
  t.check.heard(n3, t.clock.time);
  CHECK_FALSE(t.check.in_doubt());
}

}  // namespace
}  // namespace ouro::kv::clock_check_test
