#include "kv/repair/agreement.hpp"

#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {

using namespace wire_parts;

void fields(auto& io, AgreeOrder& v) { io(fixed_width(v.sealed)); }
void attachment_fields(auto& io, AgreeOrder& v) { io(v.boots); }
void fields(auto& io, ArcAgreement& v) { io(v.arc, fixed_width(v.seen), fixed_width(v.rests)); }
void fields(auto& io, Agreement& v) { io(v.keeps_hints); }
void attachment_fields(auto& io, Agreement& v) { io(until_end(v.arcs, input_limited)); }

constinit const Rpc<AgreeOrder, Agreement> AgreeOrder::rpc{canonical_codec<AgreeKind::agree>,
                                                           canonical_codec<AgreeKind::agree_reply>,
                                                           IfMalformed::refuse};

}  // namespace ouro::kv
