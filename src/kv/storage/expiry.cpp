#include "kv/storage/expiry.hpp"

#include "base/check.hpp"
#include "kv/model/partial_record.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/storage_key.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>

namespace ouro::kv {

void ExpiryHorizon::advance(WallTime now) {
  const WallTime to = now > delay ? now - delay : 0;
  horizon_.store(to);
  if (to == 0 || latest_heard_ <= to) return;
  latest_heard_ = to;
  earliest_heard_.store(std::min(earliest_heard_.load(), to));
  auto heard = std::make_shared<std::vector<WallTime>>(*heard_.read());
  for (WallTime& time : *heard) time = std::min(time, to);
  heard_.publish(std::move(heard));
}

void ExpiryHorizon::heard_all(WallTime then, const cluster::ArcBitmap& arcs,
                              std::uint32_t arc_count, const cluster::ArcBitmap& owned) {
  if (arcs.empty()) return;
  latest_heard_ = std::max(latest_heard_, then);
  auto heard = std::make_shared<std::vector<WallTime>>(arc_count);
  for (ring::Arc arc = 0; arc < arc_count; ++arc)
    (*heard)[arc] = arcs.contains(arc) ? then : synced(ArcId(arc, 0, arc_count));
  WallTime earliest = then;
  for (const ring::Arc arc : owned.arcs()) earliest = std::min(earliest, heard->at(arc));
  earliest_heard_.store(earliest);
  heard_.publish(std::move(heard));
}

// The arcs may have been doubled since the barrier, or since the caller named its arc.
WallTime ExpiryHorizon::synced(ArcId arc) const {
  const auto heard = heard_.read();
  if (heard.get() == nullptr) return 0;
  check(arc.arc < arc.arc_count());
  const std::size_t first = arc.arc * heard->size() >> arc.bits;
  const std::size_t count = std::max<std::size_t>(heard->size() >> arc.bits, 1);
  return std::ranges::min(std::span(*heard).subspan(first, count));
}

WallTime ExpiryHorizon::synced(std::string_view data_key) const {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return 0;
  return synced(ArcId(ring::arc_of(key->token, ring::arc_count_max), 0, ring::arc_count_max));
}

bool ExpiryHorizon::passed(std::string_view data_key, std::string_view record) const {
  if (!reached(last_expiry(record))) return false;
  const Result<Object> object = decode_any_record(SharedBytes(nullptr, record));
  const auto is_needed = [heard = synced(data_key)](const Sibling& value) {
    const std::optional<Sibling> remains = remains_of(value);
    return remains && !expired(*remains, heard);
  };
  return object && std::ranges::none_of(object->live, is_needed);
}

// A record that still has a visible value is left to its home loop: what may go then depends on the
// bucket's conflict rule, and its index rows would have to change in the same batch.
std::optional<std::string> ExpiryHorizon::without_values(std::string_view record) const {
  const WallTime expiry = last_value_expiry(record);
  if (!reached(expiry)) return std::nullopt;
  Result<Object> object = decode_any_record(SharedBytes(nullptr, record));
  if (!object) return std::nullopt;  // reads and the scrub report it
  drop_expired(*object, cluster::Conflicts::siblings, expiry);
  if (object->empty() || has_partial(object->live)) return std::nullopt;
  std::string shrunk;
  for (const SharedBytes& piece : encode_record(*object)) shrunk.append(piece.view());
  if (shrunk.size() >= whole_record_size(record)) return std::nullopt;
  return shrunk;
}

}  // namespace ouro::kv
