#include "kv/repair/key_notes.hpp"

#include "kv/wire/wire_parts.hpp"

#include <utility>

namespace ouro::kv {

using namespace wire_parts;

Message encode(const NotesOrder& order) {
  Message message;
  message.kind = static_cast<std::uint16_t>(NotesKind::notes);
  put_arc(message.meta, order.arc);
  message.meta += order.data_key;
  return message;
}

Message encode_reply(const Result<KeyNotes>& answer) {
  Message message;
  message.kind = static_cast<std::uint16_t>(NotesKind::notes_reply);
  if (!answer) {
    message.meta = error_bytes(answer.error());
    return message;
  }
  message.meta.assign(1, 0);
  put_fixed(message.meta, answer->last_repair);
  put_fixed(message.meta, answer->repairs_since);
  for (const KeptHint& hint : answer->hints) {
    put_fixed(message.meta, to_integer(hint.target));
    put_fixed(message.meta, hint.since);
  }
  std::string log(1, answer->log_read ? 1 : 0);
  answer->logged.encode(log);
  message.attachment = {SharedBytes(std::move(log))};
  return message;
}

Result<NotesOrder> decode_notes(const Message& message) {
  Reader reader(message.meta);
  NotesOrder order;
  order.arc = read_arc(reader);
  if (!is(message, NotesKind::notes) || !reader.ok() || !parse_data_key(reader.rest()))
    return malformed(message);
  order.data_key = reader.rest();
  return order;
}

Result<KeyNotes> decode_notes_reply(const Message& message) {
  if (!is(message, NotesKind::notes_reply)) return malformed(message);
  Reader reader(message.meta);
  StrictReader strict(reader);
  if (const Status answered = read_error(message, reader, strict); !answered)
    return answered.error();
  KeyNotes notes;
  notes.last_repair = reader.fixed<WallTime>();
  notes.repairs_since = reader.fixed<WallTime>();
  while (reader.ok() && !reader.finished()) {
    const auto target = static_cast<NodeId>(reader.fixed<std::uint32_t>());
    notes.hints.push_back({target, reader.fixed<WallTime>()});
  }
  if (!reader.ok()) return malformed(message);
  const SharedBytes log = attachment_of(message);
  if (log.empty()) return notes;  // of an earlier version
  Reader logged(log.view());
  notes.log_read = logged.fixed<std::uint8_t>() != 0;
  if (!read_dots(logged, notes.logged) || !logged.finished()) return malformed(message);
  return notes;
}

}  // namespace ouro::kv
