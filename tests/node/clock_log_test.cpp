#include "node/clock_log.hpp"

#include "tests/support/catch.hpp"

#include <string>
#include <utility>

namespace ouro::node::clock_log_test {
namespace {

using namespace std::chrono_literals;

struct LoggedClocks {
  /// The lines that the comparison causes.
  std::string after(const kv::ClockComparison& clocks, Duration time) {
    log.compared(clocks, Instant(time));
    return std::exchange(text, {});
  }
  std::string text;
  ClockLog log{[this](bool warning, const std::string& line) {
                 text += (warning ? "warn " : "info ") + line;
               },
               [](NodeId node) { return "n" + std::to_string(to_integer(node)); }};
};

kv::ClockComparison third_clock_off(kv::ClockOffset skew) {
  return {true, true, {}, {{NodeId(1), 0s}, {NodeId(3), skew}}};
}

TEST_CASE("a skew is logged once when it begins and once when it ends") {
  LoggedClocks t;
  CHECK(t.after(third_clock_off(900ms), 1s).empty());
  const std::string began = t.after(third_clock_off(-50s), 2s);
  CHECK(began.starts_with("warn msg=\"clock skew:"));
  CHECK(began.ends_with("node=n3 seconds=-50.0"));
  CHECK(t.after(third_clock_off(-50s), 3s).empty());
  CHECK(t.after(third_clock_off(900ms), 4s).empty());
  CHECK(t.after(third_clock_off(0s), 5s) == "info msg=\"clock skew ended\" node=n3");
  CHECK(t.after(third_clock_off(0s), 6s).empty());
}

TEST_CASE("a step is logged at once, and again when the clock has been steady for two minutes") {
  LoggedClocks t;
  t.log.stepped(24h, Instant(10s));
  CHECK(t.after(third_clock_off(0s), 10s).ends_with("seconds=+86400.0"));
  CHECK(t.after(third_clock_off(0s), 129s).empty());
  CHECK(t.after(third_clock_off(0s), 130s).starts_with("info msg=\"clock step ended"));
  CHECK(t.after(third_clock_off(0s), 131s).empty());
}

TEST_CASE("clocks without a deciding majority are logged when that begins and ends") {
  LoggedClocks t;
  SECTION("they disagree") {
    const kv::ClockComparison split{true, false, 1h};
    CHECK(t.after(split, 1s).empty());
    CHECK(t.after(split, 4s).ends_with("seconds=+3600.0"));
    CHECK(t.after(split, 5s).empty());
  }
  SECTION("too few are heard") {
    CHECK(t.after({}, 1s).empty());
    CHECK(t.after({}, 121s).starts_with("warn msg=\"cannot read a majority"));
    CHECK(t.after({}, 122s).empty());
  }
  CHECK(t.after(third_clock_off(0s), 200s).starts_with("info "));
  CHECK(t.after(third_clock_off(0s), 201s).empty());
}

}  // namespace
}  // namespace ouro::node::clock_log_test
