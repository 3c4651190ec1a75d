// The window of a link, against a model of one queue, and the order of the flows that share it.
#include "runtime/link_window.hpp"

#include "runtime/flow_queues.hpp"
#include "strong/model/encoding.hpp"
#include "strong/throttle.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

namespace ouro::strong::link_window_test {

using namespace std::chrono_literals;

/// A sender that always has more, and probes ten times a second.
struct Path {
  /// Returns the share of the time in which the link was busy.
  double run(Duration time, std::size_t bytes, Duration crossing, Duration round_trip) {
    Duration busy{};
    longest_wait = {};
    for (const Instant end = now + time; now < end; now += 1ms) {
      for (; !sent.empty() && sent.front().second <= now; sent.pop_front())
        window.ended(sent.front().first, true, now);
      if (now.time_since_epoch() % 100ms == 0ms) window.probed(round_trip);
      while (window.room(now) > 0) {
        longest_wait = std::max(longest_wait, free_at - now);
        free_at = std::max(free_at, now) + crossing;
        sent.emplace_back(window.sent(bytes, now), free_at + round_trip);
      }
      if (free_at > now) busy += 1ms;
    }
    return std::chrono::duration<double>(busy) / time;
  }

  LinkWindow window;
  Instant now{}, free_at{};
  Duration longest_wait{};
  std::deque<std::pair<std::uint64_t, Instant>> sent;
};

TEST_CASE("a window keeps its link busy and its queue short as the path changes", "[link]") {
  for (const std::size_t bytes : {50'000, 1'000'000}) {
    Path path;
    for (const Duration round_trip : {1ms, 400ms, 80ms})
      for (const Duration per_byte : {800ns, 10ns, 400ns}) {
        CAPTURE(bytes, round_trip.count(), per_byte.count());
        const Duration crossing = per_byte * bytes;
        path.run(40s, bytes, crossing, round_trip);
        CHECK(path.run(10s, bytes, crossing, round_trip) > 0.95);
        CHECK(path.longest_wait < 2 * (round_trip + LinkWindow::queueing_target));
      }
  }
}

TEST_CASE("an idle link has room, however slow or lossy it was", "[link]") {
  LinkWindow window;
  for (const bool acknowledged : {true, false}) {
    const std::uint64_t number = window.sent(10'000'000, Instant());
    CHECK(window.room(Instant()) == 0);
    window.ended(number, acknowledged, Instant(1h));
    CHECK(window.room(Instant(1h)) == LinkWindow::window_min);
  }
}

TEST_CASE("a late heartbeat does not shrink a window", "[link]") {
  LinkWindow window;
  const std::size_t before = window.room(Instant());
  window.ended(window.sent(0, Instant()), true, Instant(3s));
  CHECK(window.room(Instant(3s)) == before);
}

TEST_CASE("flows keep their order, share by bytes, and pass one that is blocked", "[link]") {
  struct Item {
    char name;
    std::size_t bytes;
  };
  FlowQueues<int, Item> queues;
  queues.items(0) = {{'x', 1}};
  queues.items(1) = {{'A', 1000}, {'B', 1000}, {'C', 1}};
  queues.items(2) = {{'a', 450}, {'b', 450}, {'c', 450}, {'d', 450}, {'e', 450}};
  const auto offer = [](int flow, auto& items) { return flow == 0 ? items.end() : items.begin(); };
  std::string order;
  while (const auto next = queues.pop(offer)) {
    order += next->name;
    if (next->name == 'A') queues.items(3) = {{'!', 10}};
  }
  CHECK(order == "abA!cdBCe");
  CHECK(queues.flows().size() == 1);
}

TEST_CASE("writes and the requests of leases are recognized in their encoding", "[link]") {
  const auto kinds = [](const ShardRequest& request) {
    const SharedBytes bytes = encode_shard_request(request);
    return std::pair(is_write_request(bytes), is_lease_request(bytes));
  };
  CHECK(kinds(TxnCall{{.then = {{Operation::Kind::put, "k"}}}}) == std::pair(true, false));
  CHECK(kinds(TxnCall{{.then = {{Operation::Kind::get, "k"}}}}) == std::pair(false, false));
  CHECK(kinds(ResolveCall()) == std::pair(false, false));
  for (const ShardRequest& request : std::initializer_list<ShardRequest>{
           GrantCall(), LeaseCall(), AcquireCall(), AwaitCall(), UnlockCall()})
    CHECK(kinds(request) == std::pair(false, true));
  CHECK_FALSE(is_lease_request({}));
}

}  // namespace ouro::strong::link_window_test
