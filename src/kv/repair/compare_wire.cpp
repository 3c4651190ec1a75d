#include "kv/repair/compare_wire.hpp"

#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {

using namespace wire_parts;

void fields(auto& io, ClockMark& v) { io(v.arc, fixed_width(v.hash)); }
void fields(auto& io, CompareOrder& v) {
  io(fixed_width(v.arc_count), until_end(v.marks, CompareOrder::marks_max));
}
void fields(auto& io, ArcClock& v) { io(v.arc, v.clock); }
void fields(auto& io, Compared& v) {
  io(fixed_width(v.time), until_end(v.fetching, CompareOrder::marks_max));
}
void attachment_fields(auto& io, Compared& v) {
  io(until_end(v.different, CompareOrder::marks_max));
}

constinit const Rpc<CompareOrder, Compared> CompareOrder::rpc{
    canonical_codec<CompareKind::compare>, canonical_codec<CompareKind::compare_reply>,
    IfMalformed::refuse};

}  // namespace ouro::kv
