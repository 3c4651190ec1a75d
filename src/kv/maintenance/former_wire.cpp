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

constinit const Rpc<FormerEdit, void> FormerEdit::rpc{
    wire_parts::canonical_codec<FormerKind::edit>,
    wire_parts::extensible_codec<FormerKind::edit_reply>};
constinit const Rpc<FormerList, FormerNames> FormerList::rpc{
    wire_parts::canonical_codec<FormerKind::list>,
    wire_parts::canonical_codec<FormerKind::list_reply>};

}  // namespace ouro::kv
