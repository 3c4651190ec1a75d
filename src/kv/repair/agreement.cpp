#include "kv/repair/agreement.hpp"

#include "kv/wire/wire_parts.hpp"

#include <utility>

namespace ouro::kv {

using namespace wire_parts;

Message encode(const AgreeOrder& order) {
  Message message;
  message.kind = static_cast<std::uint16_t>(AgreeKind::agree);
  put_fixed(message.meta, order.sealed);
  attach_clock(message, order.boots);
  return message;
}

Message encode_reply(const Result<Agreement>& answer) {
  Message message;
  message.kind = static_cast<std::uint16_t>(AgreeKind::agree_reply);
  if (!answer) {
    message.meta = error_bytes(answer.error());
    return message;
  }
  message.meta.assign(1, 0);
  message.meta.push_back(answer->keeps_hints ? 1 : 0);
  std::string arcs;
  for (const ArcAgreement& entry : answer->arcs) {
    put_arc(arcs, entry.arc);
    put_fixed(arcs, entry.seen);
    put_fixed(arcs, entry.rests);
  }
  if (!arcs.empty()) message.attachment.emplace_back(std::move(arcs));
  return message;
}

Result<AgreeOrder> decode_agree(const Message& message) {
  Reader reader(message.meta);
  AgreeOrder order;
  order.sealed = reader.fixed<Epoch>();
  if (!is(message, AgreeKind::agree) || !reader.finished()) return malformed(message);
  Result<DotSet> boots = attached_clock(message);
  if (!boots) return boots.error();
  order.boots = std::move(*boots);
  return order;
}

Result<Agreement> decode_agree_reply(const Message& message) {
  if (!is(message, AgreeKind::agree_reply)) return malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status answered = read_error(message, head, strict); !answered) return answered.error();
  const auto hints = head.fixed<std::uint8_t>();
  if (!head.finished() || hints > 1) return malformed(message);
  Agreement agreement;
  agreement.keeps_hints = hints == 1;
  const SharedBytes arcs = attachment_of(message);
  Reader reader(arcs.view());
  while (reader.ok() && !reader.finished()) {
    const ArcId arc = read_arc(reader);
    const auto seen = reader.fixed<std::uint64_t>();
    agreement.arcs.push_back({arc, seen, reader.fixed<std::uint64_t>()});
  }
  if (!reader.ok()) return malformed(message);
  return agreement;
}

}  // namespace ouro::kv
