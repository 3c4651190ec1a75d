// Memory that requests reserve before they read.
#include "api/http/reservation.hpp"

#include "tests/api/bench.hpp"

#include <deque>
#include <string>

namespace ouro::api::reservation_test {
namespace {

constexpr std::size_t mib = std::size_t{1} << 20;

struct Budgeted : Bench {
  Reservation& reserve(std::string_view source = "b", bool refusable = true) {
    return all.emplace_back(
        budget, ReadDemand{ReadDemand::Kind::page, source, 100, mib, 4 * mib, refusable});
  }
  /// Returns how many requests are granted. The last of `all` is not.
  std::size_t fill() {
    std::size_t granted = 0;
    while (granted < 1000 && reserve().granted()) ++granted;
    return granted;
  }
  void complete(std::size_t bytes, std::string_view source = "b") {
    reserve(source).hold(bytes);
    all.pop_back();
  }
  static Task<bool> await_grant(Reservation& reservation, Instant deadline) {
    co_await reservation.wait(deadline);
    co_return reservation.granted();
  }
  void wait(Reservation& reservation) {
    REQUIRE_FALSE(reservation.granted());
    sim::start(scheduler, life, await_grant(reservation, clock.now() + 5s));
  }

  Unsent unsent{32 * mib};
  std::shared_ptr<ReadBudget> budget = make_read_budget(32 * mib, unsent, clock);
  std::deque<Reservation> all;
};

TEST_CASE("requests reserve their maximum until their sizes are known", "[reservations]") {
  Budgeted loop;
  CHECK(loop.fill() == 3);
  CHECK(loop.reserve("other").granted());
  loop.all.clear();
  loop.complete(100);
  CHECK(loop.fill() == 10);  // two by credit
  loop.all.clear();
  loop.complete(2 * mib);
  CHECK(loop.fill() == 6);
}

TEST_CASE("a burst reserves its maximum after any number of small reads", "[reservations]") {
  Budgeted loop;
  for (int i = 0; i < 100; ++i) loop.complete(100);
  CHECK(loop.fill() == 10);
  loop.all.clear();
  loop.complete(100);
  loop.scheduler.run_for(1s);
  CHECK(loop.fill() == 8);
}

TEST_CASE("concurrency grows while the reads stay small", "[reservations]") {
  Budgeted loop;
  for (int round = 0; round < 30; ++round) {
    const std::size_t granted = loop.fill();
    for (std::size_t i = 0; i < granted; ++i) loop.all[i].hold(100);
    loop.all.clear();
  }
  CHECK(loop.fill() >= 60);
}

TEST_CASE("a request waits for memory that is in use, but not for stalled reads",
          "[reservations]") {
  Budgeted loop;
  const std::size_t granted = loop.fill();
  loop.wait(loop.all.back());
  loop.scheduler.run_for(Reservation::lifetime / 2);
  CHECK_FALSE(loop.all.back().granted());
  SECTION("no values arrive") { loop.scheduler.run_for(Reservation::lifetime); }
  SECTION("the values have arrived") {
    for (std::size_t i = 0; i < granted; ++i) loop.all[i].hold(4 * mib);
    loop.scheduler.run_for(2s);
    CHECK_FALSE(loop.all.back().granted());
    loop.all.pop_front();
    loop.scheduler.run_for(10ms);
  }
  CHECK(loop.all.back().granted());
}

TEST_CASE("slow batches of large values hold up only their own source", "[reservations]") {
  Budgeted loop;
  const auto batch = [&loop](std::string_view source) -> Reservation& {
    return loop.all.emplace_back(loop.budget,
                                 ReadDemand{ReadDemand::Kind::batch, source, 16, mib, 16 * mib});
  };
  const bool size_is_known = GENERATE(false, true);
  if (size_is_known) batch("b").hold(16 * mib);
  loop.all.clear();
  CHECK(batch("b").granted());
  loop.scheduler.run_for(2 * Reservation::lifetime);
  CHECK(batch("b").granted() != size_is_known);
  CHECK_FALSE(batch("b").granted());
  CHECK(batch("other").granted());
}

TEST_CASE("slow clients hold up only requests that are expected to be large", "[reservations]") {
  Budgeted loop;
  loop.complete(4 * mib);
  loop.complete(100, "small");
  const SharedBytes unread = loop.unsent.count(SharedBytes(std::string(32 * mib, 'x')));
  CHECK(loop.reserve("small", false).granted());
  Reservation& read = loop.reserve();
  Reservation& write = loop.reserve("b", false);
  loop.wait(read);
  loop.wait(write);
  loop.scheduler.run_for(5s);
  CHECK(read.granted());  // its response can still be refused
  CHECK_FALSE(write.granted());
}

TEST_CASE("a request may outgrow its estimate until others need the memory", "[reservations]") {
  Budgeted loop;
  loop.complete(100);
  loop.fill();
  loop.all[0].hold(4 * mib);
  CHECK(loop.all[0].overdrawn());
  CHECK_FALSE(loop.all[1].overdrawn());
  while (loop.all.size() > 2) loop.all.pop_back();
  CHECK_FALSE(loop.all[0].overdrawn());
}

}  // namespace
}  // namespace ouro::api::reservation_test
