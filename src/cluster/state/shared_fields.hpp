// The fields of the types that commands, snapshots and bootstrap messages have in common.
#pragma once

#include "base/fields.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/state.hpp"

#include <cstdint>
#include <optional>

namespace ouro::cluster {

void fields(auto& io, LossId& v) { io(v.epoch, fixed_width(v.hash)); }
void fields(auto& io, Origin& v) { io(at_most(v.who, StateLimits::who_bytes), v.wall_us); }
inline constexpr auto region_field = at_most(region_id_max);
void fields(auto& io, RegionReplicas& v) { io(region_field(v.region), v.n); }
inline constexpr auto layout_field = at_most(RegionLimits::regions);

/// One number for the weight and the region, so that a seat in region 0 has the bytes of earlier
/// releases, which reject all others.
void fields(auto& io, Seat& v) {
  constexpr unsigned weight_bits = 32;
  std::uint64_t both = static_cast<std::uint64_t>(v.region) << weight_bits | v.weight;
  io(at_most(v.zone, StateLimits::name_bytes), both);
  io.require(both >> weight_bits <= region_id_max);
  if (!io.decoding) return;
  v.weight = static_cast<std::uint32_t>(both);
  v.region = static_cast<RegionId>(both >> weight_bits);
}
void fields(auto& io, Features& v) { io(v.min, v.max); }
void fields(auto& io, ArcDigest& v) { io(v.arc, v.n, fixed_width(v.hash)); }

void fields(auto& io, Registration& v) {
  io(fixed_width(v.instance), fixed_width(v.run), v.boot, at_most(v.host, StateLimits::host_bytes),
     v.http_port, v.peer_port, v.features);
}

/// One number for both, and for whether region_fields() follow, which it returns. So the bytes of a
/// bucket without a type, regions or a quota are those of earlier releases, which reject all
/// others. A quota, shard_mib and the history properties follow the number.
bool conflicts_and_type_fields(auto& io, BucketProperties& v) {
  constexpr unsigned type_factor = 4, regional = 16, limited = 32, grows = 64, tables = 128,
                     history = 256;
  const unsigned type =
      v.type == BucketType::dynamodb ? tables : type_factor * static_cast<unsigned>(v.type);
  unsigned all = static_cast<unsigned>(v.conflicts) + type + (is_regional(v) ? regional : 0) +
                 (v.quota != 0 ? limited : 0) + (v.shard_mib != 0 ? grows : 0) +
                 (v.has_history_properties() ? history : 0);
  io(all);
  if ((all & limited) != 0) io(v.quota);
  if ((all & grows) != 0) io(v.shard_mib);
  if ((all & history) != 0)
    io(v.history_seconds, v.history_mib, v.old_values,
       at_most(v.aws_settings, AwsSettings::record));
  const bool has_tables = (all & tables) != 0;
  all &= ~(limited | grows | tables | history);
  io.require(all % type_factor <= static_cast<unsigned>(Conflicts::strong) && all < 2 * regional);
  if (io.decoding) {
    v.conflicts = static_cast<Conflicts>(all % type_factor);
    v.type =
        has_tables ? BucketType::dynamodb : static_cast<BucketType>(all % regional / type_factor);
  }
  return all >= regional;
}

void region_fields(auto& io, BucketProperties& v) {
  unsigned home = v.home ? static_cast<unsigned>(*v.home) + 1 : 0;
  io(layout_field(v.regions), v.layout_family, at_most(v.scope, Scope::each),
     at_most(home, region_id_max + 1));
  if (io.decoding && home != 0) v.home = static_cast<RegionId>(home - 1);
}

void fields(auto& io, BucketProperties& v) {
  io(v.n, v.r, v.w, v.pr, v.pw);
  const bool regional = conflicts_and_type_fields(io, v);
  io(at_most(v.durability, Durability::memory), v.sloppy, v.require_context, v.watch, v.ttl_seconds,
     v.siblings_max, v.value_max, v.generation, at_most(v.placement, StateLimits::name_bytes));
  if (v.conflicts == Conflicts::strong) io(v.shards);
  if (regional) region_fields(io, v);
}

void fields(auto& io, RetryFence& v) { io(v.birth, v.lists_opaque, v.lists_sessions); }

void fields(auto& io, ConvertedGenerations& v) { io(v.before, v.after); }

void fields(auto& io, FollowedBucket& v) { io(v.generation, v.earliest_us, v.latest_us); }

void fields(auto& io, FollowerRecord& v) {
  io(at_most(v.destination, StateLimits::backup_destination_bytes), v.reported_us,
     map_of(v.buckets, StateLimits::followed_buckets, at_most(StateLimits::bucket_name_bytes)));
}

void fields(auto& io, TriggerReport& v) {
  io(at_most(v.bucket, StateLimits::bucket_name_bytes),
     at_most(v.key, StateLimits::trigger_key_bytes), v.delivered_us, v.reported_us);
}

void fields(auto& io, BackupRecord& v) {
  io(at_most(v.id, StateLimits::backup_id_bytes),
     at_most(v.destination, StateLimits::backup_destination_bytes), v.started_us, v.finished_us,
     v.keys, v.bytes);
}

inline auto other_owners_field(OtherOwners& owners) {
  return map_of(owners, RegionLimits::regions, region_field, at_most(ring::arc_count_max));
}

inline constexpr auto bucket_name_field = at_most(StateLimits::bucket_name_bytes);

}  // namespace ouro::cluster
