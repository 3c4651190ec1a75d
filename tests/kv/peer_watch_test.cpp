#include "kv/flow/peer_watch.hpp"

#include "sim/clock.hpp"
#include "tests/support/catch.hpp"

namespace ouro::kv::peer_watch_test {
namespace {

using namespace std::chrono_literals;

/// A peer that answered many reads in `time` each, the last one at `end`.
PeerRecord steady(Duration time, Instant end) {
  PeerRecord peer;
  for (int i = 100; i >= 0; --i) {
    const Instant begun = end - time - i * 1ms;
    peer.begun(begun);
    peer.ended(begun, begun + time, true, CallKind::read);
  }
  return peer;
}

TEST_CASE("what a read will take is what reads took") {
  const Instant now{1h};
  CHECK(steady(3ms, now).expected(now) == 3ms);
  CHECK(steady(3ms, now).expected(now) < steady(30ms, now).expected(now));
  CHECK(steady(30ms, now).patience() >= 30ms);
}

TEST_CASE("a slow peer that is not asked any more is tried again after a while") {
  const Instant now{1h};
  CHECK(steady(50ms, now).expected(now + 30s) < 1ms);
}

TEST_CASE("a peer that says nothing gets worse with every moment, whatever it was like before") {
  const Instant now{1h};
  PeerRecord peer = steady(1ms, now);
  peer.begun(now);
  CHECK(peer.expected(now + 40ms) >= 40ms);
  CHECK(peer.silent(now + 40ms) == 40ms);
  peer.begun(now + 50ms);
  peer.ended(now + 50ms, now + 60ms, true, CallKind::other);
  CHECK(peer.silent(now + 70ms) == 10ms);
}

// What it should have had is kept for it by others meanwhile.
TEST_CASE("a peer that answers nothing for seconds is not asked any more, until it answers") {
  sim::Scheduler scheduler{1};
  const sim::SimClock clock(scheduler, sim::outside);
  PeerWatch watch(clock);
  constexpr NodeId peer{2};
  {
    PeerWatch::Call unanswered(watch, peer, CallKind::apply);
    scheduler.run_for(200ms);
    CHECK_FALSE(watch.silent(peer));
    scheduler.run_for(200ms);
    CHECK(watch.silent(peer));
    CHECK_FALSE(watch.mute(peer));
    scheduler.run_for(4s);
    CHECK(watch.mute(peer));
    PeerWatch::Call answered(watch, peer, CallKind::other);
    answered.answered();
  }
  CHECK_FALSE(watch.silent(peer));
  CHECK_FALSE(watch.mute(peer));
}

TEST_CASE("a node is slow for pages only if another one is much quicker, and not for ever") {
  sim::Scheduler scheduler{1};
  const sim::SimClock clock(scheduler, sim::outside);
  PeerWatch watch(clock);
  constexpr NodeId self{1}, peer{2};
  const auto read_page = [&](NodeId node, Duration time) {
    scheduler.run_for(5s);
    PeerWatch::Call call(watch, node, CallKind::page);
    scheduler.run_for(time);
    call.answered();
  };
  read_page(self, 300ms);
  read_page(peer, 400ms);
  CHECK_FALSE(watch.slow_for_pages(peer));
  read_page(self, 2ms);
  read_page(peer, 400ms);
  CHECK(watch.slow_for_pages(peer));
  CHECK(watch.expected(peer) == Duration());
  scheduler.run_for(10s);
  CHECK_FALSE(watch.slow_for_pages(peer));
}

TEST_CASE("a read that failed counts as a slow one") {
  const Instant now{1h};
  PeerRecord peer = steady(1ms, now);
  for (int i = 0; i < 10; ++i) {
    peer.begun(now);
    peer.ended(now, now, false, CallKind::read);
  }
  CHECK(peer.expected(now) > 50ms);
}

// Nearly all its answers are quick ones, from the moments in which it runs.
TEST_CASE("a peer that stands still most of the time is slow in the moments when it is not, too") {
  PeerRecord peer;
  Instant now{1h};
  for (int round = 0; round < 10; ++round) {
    const Instant stopped = now;
    for (int i = 0; i < 80; ++i) peer.begun(stopped + i * 1ms);
    now += 80ms;
    for (int i = 0; i < 80; ++i) peer.ended(stopped + i * 1ms, now, true, CallKind::apply);
    for (int i = 0; i < 20; ++i) {
      peer.begun(now);
      now += 1ms;
      peer.ended(now - 1ms, now, true, CallKind::apply);
    }
  }
  CHECK(peer.expected(now) > 40ms);
  CHECK(peer.expected(now + 30s) < 1ms);
}

TEST_CASE("second requests are few in the long run") {
  HedgeBudget budget;
  int taken = 0;
  for (int i = 0; i < 10'000; ++i) {
    budget.read();
    taken += budget.take();
  }
  CHECK(taken > 200);
  CHECK(taken < 350);
}

}  // namespace
}  // namespace ouro::kv::peer_watch_test
