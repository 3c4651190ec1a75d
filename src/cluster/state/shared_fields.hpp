// The fields of the types that commands, snapshots and bootstrap messages have in common.
#pragma once

#include "base/fields.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

namespace ouro::cluster {

void fields(auto& io, Origin& v) { io(at_most(v.who, StateLimits::who_bytes), v.wall_us); }
void fields(auto& io, Seat& v) { io(at_most(v.zone, StateLimits::name_bytes), v.weight); }
void fields(auto& io, Features& v) { io(v.min, v.max); }
void fields(auto& io, ArcDigest& v) { io(v.arc, v.n, fixed_width(v.hash)); }

void fields(auto& io, Registration& v) {
  io(fixed_width(v.instance), fixed_width(v.run), v.boot, at_most(v.host, StateLimits::host_bytes),
     v.http_port, v.peer_port, v.features);
}

/// One number for both, so that the bytes of a bucket without a type are those of earlier releases,
/// which reject all others.
void conflicts_and_type_fields(auto& io, BucketProperties& v) {
  constexpr unsigned type_factor = 4;
  unsigned both = static_cast<unsigned>(v.conflicts) + type_factor * static_cast<unsigned>(v.type);
  io(both);
  io.require(both % type_factor <= static_cast<unsigned>(Conflicts::strong) &&
             both / type_factor <= static_cast<unsigned>(BucketType::set));
  if (!io.decoding) return;
  v.conflicts = static_cast<Conflicts>(both % type_factor);
  v.type = static_cast<BucketType>(both / type_factor);
}

void fields(auto& io, BucketProperties& v) {
  io(v.n, v.r, v.w, v.pr, v.pw);
  conflicts_and_type_fields(io, v);
  io(at_most(v.durability, Durability::memory), v.sloppy, v.require_context, v.watch, v.ttl_seconds,
     v.siblings_max, v.value_max, v.generation, at_most(v.placement, StateLimits::name_bytes));
  if (v.conflicts == Conflicts::strong) io(v.shards);
}

void fields(auto& io, BackupRecord& v) {
  io(at_most(v.id, StateLimits::backup_id_bytes),
     at_most(v.destination, StateLimits::backup_destination_bytes), v.started_us, v.finished_us,
     v.keys, v.bytes);
}

inline constexpr auto bucket_name_field = at_most(StateLimits::bucket_name_bytes);

}  // namespace ouro::cluster
