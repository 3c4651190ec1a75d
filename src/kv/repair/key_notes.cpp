#include "kv/repair/key_notes.hpp"

#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {

using namespace wire_parts;

void fields(auto& io, KeptHint& v) { io(fixed_width(v.target), fixed_width(v.since)); }
void fields(auto& io, KeyNotes& v) {
  io(fixed_width(v.last_repair), fixed_width(v.repairs_since), until_end(v.hints, input_limited));
}
/// Earlier versions send no attachment.
void attachment_fields(auto& io, KeyNotes& v) {
  if (io.trailing(true)) io(fixed_width(v.log_read), v.logged);
}

namespace {

Message encode_notes(const NotesOrder& order) {
  return make_message(NotesKind::notes, encode_fields(order.arc) + order.data_key);
}

Result<NotesOrder> decode_notes(const Message& message) {
  NotesOrder order;
  FieldDecoder<> io(message.meta);
  io(order.arc);
  order.data_key = io.bytes().rest();
  if (!has_kind(message, NotesKind::notes) || !io.ok() || !parse_data_key(order.data_key))
    return malformed(message);
  return order;
}

}  // namespace

constinit const Rpc<NotesOrder, KeyNotes> NotesOrder::rpc{
    {NotesKind::notes, encode_notes, decode_notes},
    canonical_codec<NotesKind::notes_reply>,
    IfMalformed::refuse};

}  // namespace ouro::kv
