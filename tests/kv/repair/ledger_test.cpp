// What a node concludes from comparing clocks.
#include "kv/replica/ledger.hpp"
#include "kv/model/run_counters.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <array>

namespace ouro::kv::ledger_test {
namespace {

using namespace std::chrono_literals;

constexpr Instant start{};
constexpr Duration grace = 900ms;

DotSet up_to(std::uint64_t last) {
  DotSet set;
  set.add(Interval{{n0, 1}, 1, last});
  return set;
}

bool all(NodeId) { return true; }

TEST_CASE("what is on its way is not fetched, what stays away is") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(5), up_to(4), start, 1);
  CHECK(ledger.source(start, grace, all) == NodeId{});
  // The one of before has come, another is on its way.
  ledger.compared(n1, up_to(6), up_to(5), start + 1s, 1);
  CHECK(ledger.source(start + 1s, grace, all) == NodeId{});
  ledger.compared(n1, up_to(7), up_to(5), start + 2s, 1);
  CHECK(ledger.source(start + 2s, grace, all) == n1);
  CHECK(ledger.peers[n1].here.count == 2);
}

TEST_CASE("what is known to be missed is fetched at once") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(5), up_to(4), start, 1);
  ledger.peers[n1].urgent = true;
  CHECK(ledger.source(start, grace, all) == n1);
}

TEST_CASE("one whose dot log still tells all is asked before one that must stream") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(9), up_to(1), start, 1);
  ledger.compared(n2, up_to(5), up_to(1), start, 1);
  CHECK(ledger.source(start + 1s, grace, all) == n1);
  ledger.peers[n1].log_is_cut = true;
  CHECK(ledger.source(start + 1s, grace, all) == n2);
  ledger.peers[n2].log_is_cut = true;
  CHECK(ledger.source(start + 1s, grace, all) == n1);
}

TEST_CASE("an owner that is away keeps nobody from fetching what another one has") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(9), up_to(1), start, 1);
  ledger.compared(n2, up_to(5), up_to(1), start, 1);
  const auto but_n1 = [](NodeId node) { return node != n1; };
  CHECK(ledger.source(start + 1s, grace, but_n1) == n2);
  CHECK(ledger.source(start + 1s, grace, [](NodeId) { return false; }) == NodeId{});
}

TEST_CASE("who could not give what is missing is asked after the others") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(9), up_to(1), start, 1);
  ledger.compared(n2, up_to(5), up_to(1), start, 1);
  ledger.peers[n1].failed = start + 1s;
  CHECK(ledger.source(start + 1s, grace, all) == n2);
  ledger.peers[n2].failed = start + 2s;
  CHECK(ledger.source(start + 2s, grace, all) == n1);
}

TEST_CASE("what one owner brought is not missed any more from one that is away") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(5), up_to(4), start, 1);
  ledger.peers[n1].update(up_to(7), start + 1s);
  CHECK(ledger.peers[n1].here.empty());
  CHECK(ledger.peers[n1].here.count == 0);
  CHECK(ledger.peers[n1].there.count == 2);
}

// An alert on it went off and on while a replica was steadily behind.
TEST_CASE("a steady lag has a steady age") {
  Missing missing;
  constexpr int lag = 60;
  for (int second = 0; second < 600; ++second) {
    DotSet dots;
    dots.add(Interval{{n0, 1},
                      static_cast<std::uint64_t>(std::max(second - lag, 0)) + 1,
                      static_cast<std::uint64_t>(second) + 1});
    const Instant now = start + std::chrono::seconds(second);
    missing.update(dots, now);
    if (second < lag) continue;
    CHECK(missing.age(now) >= 60s);
    CHECK(missing.age(now) <= 90s);
  }
}

TEST_CASE("an owner lacks what its clock did not have, but no run that ended") {
  ArcLedger ledger;
  ledger.compared(n1, up_to(5), up_to(9), start, 1);
  DotSet dots = up_to(8);
  dots.add_closed({n2, 3});
  CHECK(ledger.peers[n1].lacks(dots) == 3);
  CHECK(ledger.peers[n1].lacks(up_to(5)) == 0);
}

TEST_CASE("only what all owners are known to have may leave the dot log") {
  ArcLedger ledger;
  constexpr std::array others{n1, n2};
  CHECK(ledger.common(up_to(9), others).empty());
  ledger.compared(n1, up_to(7), up_to(9), start, 1);
  CHECK(ledger.common(up_to(9), others).empty());
  ledger.compared(n2, up_to(5), up_to(9), start, 1);
  CHECK(ledger.common(up_to(9), others) == up_to(5));
  CHECK(ledger.common(up_to(9), {}) == up_to(9));
}

TEST_CASE("the closing of an unregistered boot leaves no write missing") {
  const Actor boot{NodeId(1), 5};
  DotSet open, closed;
  open.add(Interval{boot, counter_base_min + 1, counter_base_min + 3});
  closed.add_closed(boot);
  OwnerRecord record;
  record.seen = closed;
  record.update(open, Instant());
  CHECK(record.here.empty());
  CHECK_FALSE(record.closed.empty());
  record.seen = open;
  CHECK(record.lacks(closed) == 0);
}

}  // namespace
}  // namespace ouro::kv::ledger_test
