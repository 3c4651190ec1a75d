#include "kv/repair/answers.hpp"

#include "kv/flow/epochs.hpp"
#include "kv/hints/hint_desk.hpp"
#include "kv/repair/door.hpp"
#include "kv/repair/examiner.hpp"
#include "kv/wire/wire.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::kv {
namespace {

Task<Message> answer_compare(RepairCollaborators with, Message request) {
  Result<CompareOrder> order = decode_compare(request);
  if (!order) co_return refusal();
  Result<Compared> compared =
      Error{ErrorCode::busy, "the nodes do not agree on the number of arcs yet"};
  if (order->arc_count == with.metadata.view()->ring().arc_count())
    compared = co_await with.repairs.compare(std::move(order->marks));
  if (compared) compared->time = with.clocks.local_wall();
  co_return encode_reply(compared);
}

Task<Message> answer_agree(RepairCollaborators with, Message request, Instant deadline) {
  Result<AgreeOrder> order = decode_agree(request);
  if (!order) co_return refusal();
  Task<bool> sealing = reach_epoch(with.metadata, with.loop.clock(), order->sealed, deadline);
  const bool sealed = co_await std::move(sealing);
  Result<Agreement> agreement = Agreement();
  // To find a hint in the table means to walk over all that were delivered.
  if (!sealed)
    agreement = Error{ErrorCode::stale_epoch, "this node has not applied the seal yet"};
  else if (with.hints.reader().any())
    agreement->keeps_hints = true;
  else
    agreement = co_await with.repairs.agree(std::move(order->boots));
  co_return encode_reply(agreement);
}

Task<Message> answer_sums(RepairCollaborators with, Message request) {
  const Result<SumsOrder> order = decode_sums(request);
  if (!order) co_return refusal();
  const Result<Sums> sums = co_await with.repairs.sums(*order);
  co_return encode_reply(sums);
}

Task<Message> answer_notes(RepairCollaborators with, Message request) {
  Result<NotesOrder> order = decode_notes(request);
  if (!order) co_return refusal();
  const Result<KeyNotes> notes = co_await notes_here(with, std::move(*order));
  co_return encode_reply(notes);
}

Task<Message> answer_old_names(RepairCollaborators with, Message request, Instant deadline) {
  Result<OldNamesOrder> order = decode_old_names(request);
  if (!order) co_return refusal();
  Task<bool> reaching = reach_epoch(with.metadata, with.loop.clock(), order->epoch, deadline);
  const bool reached = co_await std::move(reaching);
  Result<OldNames> names = Error{ErrorCode::stale_epoch, "this node's metadata is behind"};
  if (reached) names = co_await with.repairs.old_names(std::move(*order));
  co_return encode_reply(names);
}

Task<Message> answer_control(RepairCollaborators with, Message request) {
  const Result<RepairControl> control = decode_repair_control(request);
  if (!control) co_return refusal();
  co_await with.repairs.control(*control);
  co_return encode_repair_control_reply();
}

}  // namespace

bool is_repair_request(std::uint16_t kind) {
  return kind == static_cast<std::uint16_t>(CompareKind::compare) ||
         kind == static_cast<std::uint16_t>(AgreeKind::agree) ||
         kind == static_cast<std::uint16_t>(SumsKind::sums) ||
         kind == static_cast<std::uint16_t>(OldNamesKind::ask) ||
         kind == static_cast<std::uint16_t>(RepairControlKind::control) ||
         kind == static_cast<std::uint16_t>(NotesKind::notes);
}

Task<Message> answer_repair(RepairCollaborators with, Message request, Instant deadline) {
  if (request.kind == static_cast<std::uint16_t>(CompareKind::compare))
    return answer_compare(with, std::move(request));
  if (request.kind == static_cast<std::uint16_t>(AgreeKind::agree))
    return answer_agree(with, std::move(request), deadline);
  if (request.kind == static_cast<std::uint16_t>(SumsKind::sums))
    return answer_sums(with, std::move(request));
  if (request.kind == static_cast<std::uint16_t>(OldNamesKind::ask))
    return answer_old_names(with, std::move(request), deadline);
  if (request.kind == static_cast<std::uint16_t>(RepairControlKind::control))
    return answer_control(with, std::move(request));
  return answer_notes(with, std::move(request));
}

}  // namespace ouro::kv
