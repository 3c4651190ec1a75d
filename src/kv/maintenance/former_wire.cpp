#include "kv/maintenance/former_wire.hpp"

#include "kv/request.hpp"
#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {
namespace {

constexpr std::size_t former_key_max = 4 * key_size_max;

}  // namespace

void fields(auto& io, FormerEdit& v) {
  io(v.epoch, at_most(v.data_key, former_key_max), v.removed, v.request);
}
void fields(auto& io, FormerList& v) {
  io(at_most(v.bucket, bucket_size_max), v.generation, at_most(v.start, former_key_max),
     at_most(v.end, former_key_max), v.limit);
}
void fields(auto& io, FormerNames& v) {
  io(v.synced, v.more, sequence_of(v.keys, FormerList::keys_max, at_most(former_key_max)));
  if (!io.trailing(v.pass.generation != 0)) return;
  io(v.pass.generation, v.pass.arc_count,
     at_most(v.pass.arcs.bytes, cluster::ArcBitmap::bytes_max));
  io.require(v.pass.generation != 0);
}

Message encode(const FormerEdit& edit) { return wire_parts::to_wire(FormerKind::edit, edit); }
Message encode(const FormerList& list) { return wire_parts::to_wire(FormerKind::list, list); }

Message encode_former_edit_reply(const Status& status) {
  return make_message(FormerKind::edit_reply, wire_parts::encode_status(status));
}

Message encode_reply(const Result<FormerNames>& names) {
  return wire_parts::reply_to_wire(FormerKind::list_reply, names);
}

Result<FormerEdit> decode_former_edit(const Message& message) {
  return wire_parts::from_wire<FormerEdit>(FormerKind::edit, message);
}

Result<FormerList> decode_former_list(const Message& message) {
  return wire_parts::from_wire<FormerList>(FormerKind::list, message);
}

Status decode_former_edit_reply(const Message& message) {
  const auto body =
      wire_parts::reply_body(static_cast<std::uint16_t>(FormerKind::edit_reply), message);
  if (!body) return body.error();
  return {};
}

Result<FormerNames> decode_former_names(const Message& message) {
  return wire_parts::reply_from_wire<FormerNames>(FormerKind::list_reply, message);
}

}  // namespace ouro::kv
