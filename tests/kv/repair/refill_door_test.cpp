// What a node that was repaired tells others that were, too.
#include "kv/rebuild/refill_door.hpp"

#include "kv/wire/transfer_wire.hpp"
#include "tests/kv/transfer_fixture.hpp"
#include "tests/support/catch.hpp"

namespace ouro::kv::refill_door_test {
namespace {

using namespace std::chrono_literals;

// Differences go by the clock, and what is left on the disk is in none.
TEST_CASE("a repaired node that is asked for differences offers all that it has left",
          "[transfer]") {
  Transfer t;
  TransferHost& left = t.b();
  left.put(1, "nowhere else");
  t.a().put(2, "known to who asks");
  REQUIRE(left.run(left.home().streams().forget_clock(arc1)));

  Loop& loop = left.world().loop(0);
  Homes stores{{{&loop, &left.home()}}, HomeMap(), 0};
  TransferHomes homes{stores, {{&left.source()}}};
  RefillDoor door(loop, homes);
  const Instant deadline = loop.clock().now() + 10s;
  const Result<Opened> opened = decode_reply<OpenOrder>(
      left.run(left.source().answer(joiner, encode(OpenOrder{arc1, 4, fence_epoch}), deadline)));
  REQUIRE(opened);
  const RoundOrder differences{arc1, opened->session, false, t.a().clock()};
  const Result<Round> round =
      decode_reply<RoundOrder>(left.run(door.answer(joiner, encode(differences), deadline)));
  REQUIRE(round);
  CHECK(round->full_needed);
}

}  // namespace
}  // namespace ouro::kv::refill_door_test
