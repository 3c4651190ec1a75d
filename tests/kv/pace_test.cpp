#include "kv/flow/pace.hpp"

#include "base/random.hpp"
#include "tests/support/catch.hpp"

#include <cmath>
#include <optional>

namespace ouro::kv::pace_test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t mebi = std::uint64_t{1} << 20;
constexpr std::size_t piece = 16 << 10;

/// Background work that takes all that it gets.
struct Work {
  Pace pace{{mebi, 64 * mebi}};
  Instant next_piece{};
  bool stands_still = false;

  void go_on(Instant now) {
    while (now >= next_piece) {
      next_piece = pace.admit(now, piece);
      stands_still = next_piece > now + 100ms;
    }
  }
};

/// Clients ask a thousand times a second.
struct Clients : Work {
  Instant now{};

  /// `with_work`: what a request takes while background work runs at all.
  void run(Duration time, Duration quiet, Duration with_work, bool work = true) {
    for (const Instant end = now + time; now < end; now += 1ms) {
      if (work) go_on(now);
      pace.request(now, work && !stands_still ? with_work : quiet, Served::read);
    }
  }
};

/// What parts of other nodes' requests take here, and beside them whole requests if clients ask
/// this node too.
std::uint64_t pace_beside_parts(std::optional<Duration> whole) {
  Clients clients;
  for (Instant now{}; now < Instant{30s}; now += 1ms) {
    const bool work = now > Instant{2s};
    if (work) clients.go_on(now);
    const bool beside = work && !clients.stands_still;
    if (whole) clients.pace.request(now, *whole, Served::read);
    clients.pace.request(now, beside ? 400us : 200us, Served::part_of_read);
  }
  return clients.pace.bytes_per_second();
}

TEST_CASE("background work speeds up to its limit while clients do not notice it") {
  Clients clients;
  clients.run(20s, 2ms, 2ms);
  CHECK(clients.pace.bytes_per_second() == 64 * mebi);
}

// It would begin with all that there is as soon as there is much to do.
TEST_CASE("the rate rises as fast for large pieces as for small ones") {
  const auto time_to_move = [](std::size_t piece) {
    Pace pace;
    Instant now{};
    for (std::size_t moved = 0; moved <= 64 << 20; moved += piece) {
      const std::uint64_t position = pace.admitted();
      Instant turn = pace.admit(now, piece);
      while (turn > now + 250ms) turn = pace.turn_of(now += 250ms, position);
      now = turn;
    }
    return now - Instant{};
  };
  CHECK(time_to_move(8 << 20) < time_to_move(16 << 10) * 5 / 4);
  CHECK(time_to_move(8 << 20) > time_to_move(16 << 10) * 3 / 4);
}

TEST_CASE("background work that needs little gets no right to more") {
  Clients clients;
  const std::uint64_t before = clients.pace.bytes_per_second();
  for (int i = 0; i < 1000; ++i) {
    clients.pace.admit(clients.now, 4096);
    clients.run(20ms, 2ms, 2ms, false);
  }
  CHECK(clients.pace.bytes_per_second() == before);
}

TEST_CASE("background work slows down to its least when clients' slowest requests get slower") {
  Clients clients;
  clients.run(2s, 2ms, 2ms, false);
  clients.run(20s, 2ms, 3ms);
  CHECK(clients.pace.bytes_per_second() == mebi);
}

// Each waits for several disks, which no read does.
TEST_CASE("slow writes do not hide that reads get slower") {
  Clients clients;
  for (Instant now{}; now < Instant{30s}; now += 1ms) {
    const bool work = now > Instant{2s};
    if (work) clients.go_on(now);
    clients.pace.request(now, 5ms, Served::write);
    clients.pace.request(now, work && !clients.stands_still ? 1ms : 500us, Served::read);
  }
  CHECK(clients.pace.bytes_per_second() == mebi);
}

TEST_CASE("where clients ask other nodes, the parts of their requests slow background work down") {
  CHECK(pace_beside_parts(std::nullopt) == mebi);
}

// They wait for other nodes too, and their slowest say what the work does to all of them.
TEST_CASE("where clients ask this node, their whole requests decide") {
  CHECK(pace_beside_parts(2ms) > 32 * mebi);
}

TEST_CASE("one slow request now and then does not slow background work down") {
  Clients clients;
  for (Instant now{}; now < Instant{30s}; now += 1ms) {
    clients.go_on(now);
    const bool slow = now.time_since_epoch() % 200ms == 0ms;
    clients.pace.request(now, slow ? 20ms : 500us, Served::read);
  }
  CHECK(clients.pace.bytes_per_second() == 64 * mebi);
}

// What one in a hundred takes is then told by few, and badly.
TEST_CASE("requests that differ much, whatever runs beside them, do not slow it down") {
  SeededRandom random(1);
  Clients clients;
  for (Instant now{}; now < Instant{60s}; now += 500us) {
    clients.go_on(now);
    const double share = static_cast<double>(random.below(1'000'000) + 1) / 1e6;
    const std::chrono::duration<double, std::milli> latency(std::pow(share, -0.35));
    clients.pace.request(now, std::chrono::duration_cast<Duration>(latency), Served::read);
  }
  CHECK(clients.pace.bytes_per_second() > 32 * mebi);
}

// Without moments of silence a load that grows by itself would be taken for the work's fault.
TEST_CASE("requests that got slower by themselves do not slow background work down for long") {
  Clients clients;
  clients.run(10s, 2ms, 2ms);
  clients.run(60s, 5ms, 5ms);
  CHECK(clients.pace.bytes_per_second() > 32 * mebi);
}

// Each would hear the other's work whenever it listens.
TEST_CASE("nodes that slow down the same clients learn what these take without any of them") {
  Work first, second;
  const WallTime wall = 1'700'000'001'234'567;
  const Duration other_clock = 1234567ms;  // Instants count from each machine's start
  Instant now{};
  first.pace.set_wall(now, wall);
  second.pace.set_wall(now + other_clock, wall);
  for (; now < Instant{60s}; now += 1ms) {
    first.go_on(now);
    if (now > Instant{2300ms}) second.go_on(now + other_clock);
    const Duration latency = first.stands_still && second.stands_still ? 2ms : 4ms;
    first.pace.request(now, latency, Served::read);
    second.pace.request(now + other_clock, latency, Served::read);
  }
  CHECK(first.pace.bytes_per_second() == mebi);
  CHECK(second.pace.bytes_per_second() == mebi);
}

// What a flood leaves to be done would else take what clients need, for a minute and a half.
TEST_CASE("background work that slows clients down is slowed down soon after a flood of requests") {
  Clients clients;
  clients.run(10s, 1s, 1s, false);
  clients.run(15s, 2ms, 4ms);
  CHECK(clients.pace.bytes_per_second() == mebi);
}

TEST_CASE("background work runs at full speed where nobody is served") {
  Pace pace({mebi, 64 * mebi});
  Instant now{};
  for (int i = 0; i < 20'000; ++i) now = pace.admit(now, 64 << 10);
  CHECK(pace.bytes_per_second() == 64 * mebi);
}

TEST_CASE("the balanced priority accepts up to twice the latency") {
  for (const auto& [with_work, rate] : {std::pair(3900us, 64 * mebi), std::pair(4100us, mebi)}) {
    Clients clients;
    clients.pace.limit({mebi, 64 * mebi, BackgroundPriority::balanced});
    clients.run(2s, 2ms, 2ms, false);
    clients.run(20s, 2ms, with_work);
    CHECK(clients.pace.bytes_per_second() == rate);
  }
}

/// Clients write 8 MiB/s, of which half is replicated to this node, and any background work makes
/// their requests ten times slower.
std::uint64_t pace_under_saturation(BackgroundPriority priority, std::uint64_t most) {
  Clients clients;
  clients.pace.limit({mebi, most, priority});
  clients.run(2s, 2ms, 2ms, false);
  for (int i = 0; i < 22'000; ++i) {
    clients.pace.replicated(4 * mebi / 1000);
    clients.run(1ms, 2ms, 20ms);
  }
  return clients.pace.bytes_per_second();
}

TEST_CASE("under saturation the priority decides the rate, within the limit") {
  CHECK(pace_under_saturation(BackgroundPriority::latency, 64 * mebi) == mebi);
  CHECK(pace_under_saturation(BackgroundPriority::balanced, 64 * mebi) > 7 * mebi);
  CHECK(pace_under_saturation(BackgroundPriority::balanced, 64 * mebi) < 9 * mebi);
  CHECK(pace_under_saturation(BackgroundPriority::balanced, 2 * mebi) == 2 * mebi);
  CHECK(pace_under_saturation(BackgroundPriority::recovery, 64 * mebi) == 64 * mebi);
}

TEST_CASE("work that was charged at a lower limit delays nothing after the limit is raised") {
  Pace pace({mebi, mebi});
  const Instant start{};
  pace.admit(start, 60 * mebi);
  pace.limit({mebi, mebi});
  CHECK(pace.admit(start, 1) == start + 60s);
  pace.limit({mebi, 64 * mebi});
  CHECK(pace.admit(start, 1) == start);
}

TEST_CASE("pieces get their turns one after the other at the rate that holds") {
  Pace pace({mebi, mebi});
  const Instant start{};
  CHECK(pace.admit(start, mebi / 8) == start);
  CHECK(pace.admit(start, mebi / 8) == start + 125ms);
  CHECK(pace.admit(start, 1) == start + 250ms);
}

}  // namespace
}  // namespace ouro::kv::pace_test
