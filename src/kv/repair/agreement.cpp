#include "kv/repair/agreement.hpp"

#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {

using namespace wire_parts;

void fields(auto& io, AgreeOrder& v) { io(fixed_width(v.sealed)); }
void attachment_fields(auto& io, AgreeOrder& v) { io(v.boots); }
void fields(auto& io, ArcAgreement& v) { io(v.arc, fixed_width(v.seen), fixed_width(v.rests)); }
void fields(auto& io, Agreement& v) { io(v.keeps_hints); }
void attachment_fields(auto& io, Agreement& v) { io(until_end(v.arcs, input_limited)); }

Message encode(const AgreeOrder& order) { return to_wire(AgreeKind::agree, order); }

Result<AgreeOrder> decode_agree(const Message& message) {
  return from_wire<AgreeOrder>(AgreeKind::agree, message);
}

Message encode_reply(const Result<Agreement>& answer) {
  return reply_to_wire(AgreeKind::agree_reply, answer);
}

Result<Agreement> decode_agree_reply(const Message& message) {
  return reply_from_wire<Agreement>(AgreeKind::agree_reply, message);
}

}  // namespace ouro::kv
