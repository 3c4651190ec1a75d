#include "kv/wire/archive_wire.hpp"

#include "base/fields.hpp"
#include "kv/wire/wire_parts.hpp"
#include "runtime/message_kinds.hpp"

#include <string>

namespace ouro::kv {

void attachment_fields(auto& io, ArchiveQuery& v) {
  io(sequence_of(v.ids, ArchiveQuery::ids_max, [](auto& id) { return fixed_width(id); }));
}

void fields(auto& io, ArchiveMatch& v) {
  constexpr std::size_t encoded_size_max = 256;
  std::string bytes = io.decoding ? std::string() : encode_archived(v.record);
  io(fixed_width(v.id), at_most(bytes, encoded_size_max));
  if (!io.decoding) return;
  const Result<ArchivedRequest> record = decode_archived(bytes);
  io.require(record.has_value());
  if (record) v.record = *record;
}

void attachment_fields(auto& io, ArchiveReply& v) { io(at_most(v.matches, ArchiveQuery::ids_max)); }

constinit const Rpc<ArchiveQuery, ArchiveReply> ArchiveQuery::rpc{
    wire_parts::canonical_codec<ArchiveKind::lookup>,
    wire_parts::canonical_codec<ArchiveKind::lookup_reply>};

}  // namespace ouro::kv
