#include "kv/rebuild/refill_door.hpp"

#include "kv/wire/transfer_wire.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/not_served.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration refill_within = std::chrono::seconds(2);

/// A round of differences. They go by the clock, which was given up: what is left here is not in
/// it.
bool wants_differences(const Message& request) {
  if (request.kind != static_cast<std::uint16_t>(TransferKind::round)) return false;
  const Result<RoundOrder> order = decode<RoundOrder>(request);
  return order && !order->full;
}

}  // namespace

bool RefillDoor::takes(const Message& request, const RebuildGate& rebuilding) {
  if (!rebuilding.active()) return false;
  if (!is_transfer_request(request.kind)) return has_kind(request, RefillKind::ask);
  const Result<ArcId> arc = transfer_arc(request);
  return arc && rebuilding.covers(*arc);
}

Task<Message> RefillDoor::answer(NodeId from, Message request, Instant deadline) {
  if (has_kind(request, RefillKind::ask)) co_return make_message(RefillKind::answer);
  if (!is_transfer_request(request.kind)) co_return not_served();
  if (request.kind == static_cast<std::uint16_t>(TransferKind::open)) {
    Task<bool> asking = is_refilling(from, deadline);
    const bool alike = co_await std::move(asking);
    if (!alike) co_return not_served();
  }
  if (wants_differences(request)) {
    Round round;
    round.full_needed = true;
    co_return encode_reply<RoundOrder>(std::move(round));
  }
  Task<std::optional<Message>> answering =
      homes_.answer_transfer(from, std::move(request), deadline);
  std::optional<Message> answered = co_await std::move(answering);
  if (!answered) co_return not_served();
  co_return std::move(*answered);
}

Task<bool> RefillDoor::is_refilling(NodeId node, Instant deadline) {
  deadline = std::min(deadline, loop_.clock().now() + refill_within);
  Message question = make_message(RefillKind::ask);
  const Result<Message> reply =
      co_await loop_.peers().call(node, PeerLane::bulk, std::move(question), deadline);
  if (!reply) co_return false;
  co_return has_kind(*reply, RefillKind::answer);
}

}  // namespace ouro::kv
