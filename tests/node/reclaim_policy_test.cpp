// When a node looks for garbage in its table files.
#include "node/upkeep/reclaim_policy.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace ouro::node::reclaim_policy_test {

using namespace std::chrono_literals;

TEST_CASE("an idle node looks for garbage less and less often", "[upkeep]") {
  ReclaimSignals signals;
  ReclaimPolicy policy(64 << 20, signals.now);
  const auto passes = [&](Duration time, std::uint64_t changes_per_step = 0) {
    unsigned count = 0;
    for (const Instant end = signals.now + time; signals.now < end;) {
      signals.now += 10s;
      signals.last_sequence += changes_per_step;
      if (!policy.next(signals)) continue;
      policy.finished(signals.now, 0, false);
      ++count;
    }
    return count;
  };
  CHECK(passes(5min) == 5);
  CHECK(passes(24h) < 30);
  CHECK(passes(240h) < 20);
  CHECK(passes(48h) == 2);
  CHECK(passes(8h, 1) > 0);
  CHECK(passes(24h, 1) == 3);
  SECTION("until a large value is written") { signals.log_bytes += 100'000; }
  SECTION("until many keys change") { signals.last_sequence += 100; }
  SECTION("until the disk is full") { signals.disk_full = true; }
  SECTION("until a pass frees space") { policy.finished(signals.now, 0, true); }
  SECTION("until a pass fails") {
    policy.finished(signals.now, 0, false);
    policy.failed();
  }
  CHECK(passes(3min) >= 3);
}

TEST_CASE("garbage is reclaimed sparingly under load and thoroughly afterwards", "[upkeep]") {
  ReclaimSignals signals;
  ReclaimPolicy policy(64 << 20, signals.now);
  const auto after = [&](Duration time, std::uint64_t logged) {
    signals.now += time;
    signals.log_bytes += logged;
    signals.last_sequence += logged / 100;
    const std::optional<ReclaimPass> pass = policy.next(signals);
    if (pass) policy.finished(signals.now, 0, false);
    return pass ? pass->garbage_permille : 0;
  };
  CHECK(after(1s, 1 << 20) == 0);
  CHECK(after(10s, 1 << 20) == 500);
  CHECK(after(10s, 0) == 200);
  CHECK(after(30s, 0) == 0);
  CHECK(after(30s, 0) == 200);
  signals.bucket_swept = true;
  CHECK(after(1s, 1 << 20) == 200);
}

}  // namespace ouro::node::reclaim_policy_test
