#include "strong/model/log/retention.hpp"

#include "cluster/state/tables.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace ouro::strong {
namespace {

constexpr std::uint64_t retained_bytes_default = std::uint64_t{8192} << 20;

bool keeps_record(const TrimPoints& points, std::uint64_t position, const EventImages& images) {
  return images.stream != 0 && position > points.streams;
}

bool keeps_images(const TrimPoints& points, std::uint64_t position, const EventImages& images) {
  return position > points.values || keeps_record(points, position, images);
}

bool keeps_events(const TrimPoints& points, const StoredEvents& stored) {
  return stored.position > points.events ||
         std::ranges::any_of(stored.row.images, [&](const EventImages& images) {
           return keeps_record(points, stored.position, images);
         });
}

void reduce_total(std::uint64_t& total, std::uint64_t amount) { total -= std::min(total, amount); }

/// Deletes the events and images that were kept `before`, and are not any more.
void delete_unread(const StoredEvents& stored, const TrimPoints& before, LogState& log,
                   RowChanges& changes) {
  const std::uint64_t position = stored.position;
  for (std::size_t index = 0; index < stored.row.images.size(); ++index) {
    const EventImages& images = stored.row.images[index];
    if (!keeps_images(before, position, images) || keeps_images(log.trimmed, position, images))
      continue;
    if (images.new_size != 0)
      changes.push_back(delete_row(event_image_key(RowKind::new_value, position, index)));
    if (images.old_size != 0)
      changes.push_back(delete_row(event_image_key(RowKind::old_value, position, index)));
    reduce_total(log.image_bytes, images.new_size + images.old_size);
  }
  if (!keeps_events(before, stored) || keeps_events(log.trimmed, stored)) return;
  changes.push_back(delete_row(row_key(RowKind::events, position)));
  if (stored.row.clock != 0) reduce_total(log.event_bytes, stored.size);
}

}  // namespace

ShardTime retention_ms(const LogPolicy& policy) {
  return std::max(event_retention_ms, 1000 * policy.history_seconds);
}

ShardTime stream_retention_ms() {
  return static_cast<ShardTime>(cluster::stream_retention.count());
}

bool is_retained(const LogState& log) {
  return log.policy.history_seconds != 0 || log.stream_records != 0;
}

std::uint64_t limited_bytes(const LogState& log) {
  return log.image_bytes + (is_retained(log) ? log.event_bytes : 0);
}

std::uint64_t bytes_limit(const LogState& log) {
  return bytes_limit(log.policy.history_mib, is_retained(log));
}

std::uint64_t bytes_limit(std::uint32_t history_mib, bool retained) {
  if (history_mib != 0) return std::uint64_t{history_mib} << 20;
  return retained ? retained_bytes_default : event_value_bytes_max;
}

RowChanges apply_trim(const Trim& trim, LogState& log, StreamTable& streams) {
  const TrimPoints before = log.trimmed;
  log.trimmed = {std::max(before.events, trim.to.events),
                 std::max({before.values, trim.to.values, trim.to.events}),
                 std::max(before.streams, trim.to.streams)};
  RowChanges changes;
  std::set<std::uint64_t> trimmed_streams;
  for (const StoredEvents& stored : trim.rows) {
    const std::uint64_t position = stored.position;
    delete_unread(stored, before, log, changes);
    if (position > before.events && position <= log.trimmed.events) {
      if (log.horizon != 0 && position >= log.reset_position)
        log.horizon = std::max(log.horizon, stored.row.clock);
      if (trim.early && log.policy.history_seconds != 0) log.history_lost = stored.row.time;
    }
    for (std::uint32_t index = 0; index < stored.row.images.size(); ++index) {
      const EventImages& images = stored.row.images[index];
      if (!keeps_record(before, position, images) || keeps_record(log.trimmed, position, images))
        continue;
      changes.push_back(delete_row(stream_index_key(images.stream, position)));
      reduce_total(log.stream_records, 1);
      if (!streams.trim(images.stream, {position, index})) continue;
      trimmed_streams.insert(images.stream);
      if (trim.early) log.stream_lost = std::max(log.stream_lost.value_or(0), stored.row.time);
    }
  }
  for (const std::uint64_t stream : trimmed_streams) streams.save(stream, changes);
  return changes;
}

ShardHistory history_of(const StateRow& state, ShardTime now, const WallReading& wall) {
  const LogState& log = state.log;
  const auto is_missed = [now](const std::optional<ShardTime>& lost, ShardTime retention) {
    return lost && *lost + retention > now;
  };
  return {.first = log.trimmed.events + 1,
          .last = state.position,
          .oldest = log.horizon == 0 ? 0 : log.horizon + 1,
          .bytes = log.event_bytes + log.image_bytes + state.value_bytes,
          .is_short = is_missed(log.history_lost, 1000 * log.policy.history_seconds) ||
                      is_missed(log.stream_lost, stream_retention_ms()),
          .clock_lead = log.clock - std::min(log.clock, wall.latest),
          .limited_bytes = limited_bytes(log)};
}

}  // namespace ouro::strong
