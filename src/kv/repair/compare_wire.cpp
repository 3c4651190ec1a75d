#include "kv/repair/compare_wire.hpp"

#include "kv/wire/wire_parts.hpp"

#include <string>
#include <utility>

namespace ouro::kv {

using namespace wire_parts;

Message encode(const CompareOrder& order) {
  Message message;
  message.kind = static_cast<std::uint16_t>(CompareKind::compare);
  put_fixed(message.meta, order.arc_count);
  for (const ClockMark& mark : order.marks) {
    put_arc(message.meta, mark.arc);
    put_fixed(message.meta, mark.hash);
  }
  return message;
}

Message encode_reply(const Result<Compared>& answer) {
  Message message;
  message.kind = static_cast<std::uint16_t>(CompareKind::compare_reply);
  if (!answer) {
    message.meta = error_bytes(answer.error());
    return message;
  }
  message.meta.assign(1, 0);
  put_fixed(message.meta, answer->time);
  std::string clocks;
  for (const ArcClock& entry : answer->different) {
    put_arc(clocks, entry.arc);
    entry.clock.encode(clocks);
  }
  if (!clocks.empty()) message.attachment.emplace_back(std::move(clocks));
  return message;
}

Result<CompareOrder> decode_compare(const Message& message) {
  Reader reader(message.meta);
  CompareOrder order;
  order.arc_count = reader.fixed<std::uint32_t>();
  while (reader.ok() && !reader.finished() && order.marks.size() < CompareOrder::marks_max) {
    const ArcId arc = read_arc(reader);
    order.marks.push_back({arc, reader.fixed<std::uint64_t>()});
  }
  if (!is(message, CompareKind::compare) || !reader.finished()) return malformed(message);
  return order;
}

Result<Compared> decode_compare_reply(const Message& message) {
  if (!is(message, CompareKind::compare_reply)) return malformed(message);
  Reader head(message.meta);
  StrictReader strict(head);
  if (const Status answered = read_error(message, head, strict); !answered) return answered.error();
  Compared compared;
  compared.time = head.fixed<WallTime>();
  if (!head.ok() || !head.finished()) return malformed(message);
  const SharedBytes clocks = attachment_of(message);
  Reader reader(clocks.view());
  while (reader.ok() && !reader.finished()) {
    const ArcId arc = read_arc(reader);
    Result<DotSet> clock = DotSet::decode(reader);
    if (!clock || compared.different.size() == CompareOrder::marks_max) return malformed(message);
    compared.different.push_back({arc, std::move(*clock)});
  }
  if (!reader.ok()) return malformed(message);
  return compared;
}

}  // namespace ouro::kv
