// The bounds on what one loop has in flight to another region.
#include "kv/coordinator/region_queue.hpp"

#include "tests/support/catch.hpp"

namespace ouro::kv::region_queue_test {
namespace {

using writing::RegionQueue;

TEST_CASE("a full region queue takes only writes that a client waits for, up to twice as many") {
  RegionQueue queue;
  REQUIRE(queue.try_send(RegionQueue::bytes_max, false));
  CHECK_FALSE(queue.try_send(1, false));
  CHECK(queue.try_send(RegionQueue::bytes_max, true));
  CHECK_FALSE(queue.try_send(1, true));
  queue.sent(RegionQueue::bytes_max);
  queue.sent(RegionQueue::bytes_max);
  std::size_t messages = 0;
  while (queue.try_send(1, false)) ++messages;
  CHECK(messages == RegionQueue::messages_max);
}

TEST_CASE("a paused arc remembers its first dropped write") {
  RegionQueue queue;
  const ArcId arc{1, 3, 4};
  const Dot first{{NodeId{1}, 1}, 5};
  queue.pause(arc, first, {});
  queue.pause(arc, {first.actor, 6}, {});
  CHECK(queue.paused().at(arc).first_dropped == first);
  CHECK_FALSE(queue.is_paused({2, 3, 4}));
  queue.resume(arc);
  CHECK_FALSE(queue.is_paused(arc));
}

}  // namespace
}  // namespace ouro::kv::region_queue_test
