// The fields of what commands and snapshots of the metadata both hold. For the two codecs only.
#pragma once

#include "cluster/state/fields.hpp"
#include "cluster/state/state.hpp"

namespace ouro::cluster {

template <class Io, class Value>
void origin_fields(Io& io, Value& origin) {
  io.text(origin.who, StateLimits::who_bytes);
  io.number(origin.wall_us);
}

template <class Io, class Value>
void seat_fields(Io& io, Value& seat) {
  io.text(seat.zone, StateLimits::name_bytes);
  io.number(seat.weight);
}

template <class Io, class Value>
void features_fields(Io& io, Value& features) {
  io.number(features.min);
  io.number(features.max);
}

template <class Io, class Value>
void properties_fields(Io& io, Value& properties) {
  io.number(properties.n);
  io.number(properties.r);
  io.number(properties.w);
  io.number(properties.pr);
  io.number(properties.pw);
  io.number(properties.conflicts, static_cast<std::uint64_t>(Conflicts::strong));
  io.number(properties.durability, static_cast<std::uint64_t>(Durability::memory));
  io.number(properties.sloppy, 1);
  io.number(properties.require_context, 1);
  io.number(properties.watch, 1);
  io.number(properties.ttl_seconds);
  io.number(properties.siblings_max);
  io.number(properties.value_max);
  io.number(properties.generation);
  io.text(properties.placement, StateLimits::name_bytes);
  if (properties.conflicts == Conflicts::strong) io.number(properties.shards);
}

template <class Io, class Value>
void digests_fields(Io& io, Value& digests) {
  io.sequence(digests, StateLimits::digests, [&io](auto& digest) {
    io.number(digest.arc);
    io.number(digest.n);
    io.fixed64(digest.hash);
  });
}

template <class Io, class Value>
void owners_fields(Io& io, Value& owners) {
  io.sequence(owners, ring::arc_count_max, [&io](auto& owner) { io.number(owner); });
}

template <class Io, class Value>
void backup_record_fields(Io& io, Value& backup) {
  io.text(backup.id, StateLimits::backup_id_bytes);
  io.text(backup.destination, StateLimits::backup_destination_bytes);
  io.number(backup.started_us);
  io.number(backup.finished_us);
  io.number(backup.keys);
  io.number(backup.bytes);
}

}  // namespace ouro::cluster
