#include "strong/model/log/change_log.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "cluster/state/view.hpp"
#include "kv/model/time_estimate.hpp"
#include "strong/entry_size.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// The numbers and lengths in an encoded KeyRow take no more.
constexpr std::size_t key_row_overhead_max = 64;

LogPolicy log_policy_of(const cluster::BucketProperties& bucket) {
  return {bucket.history_seconds, bucket.history_mib, bucket.old_values};
}

WallTime wall_expiry(const KeyRow& row, const EventTerms& terms) {
  return row.expires == 0 ? 0 : terms.wall_origin + 1000 * row.expires;
}

/// `old` is nothing if it is absent or unknown.
bool changes_item(const KeyWrite& write, bool existed, const std::optional<KeyRow>& old) {
  if (write.row.etag == 0) return existed;
  return !old || old->value.view() != write.row.value.view();
}

}  // namespace

std::string event_image_key(RowKind kind, std::uint64_t position, std::size_t index) {
  std::string key = row_key(kind, position);
  put_varint(key, index);
  return key;
}

std::string stream_index_key(std::uint64_t stream, std::uint64_t position) {
  std::string key = row_key(RowKind::stream_index, stream);
  put_big64(key, position);
  return key;
}

bool OldRows::overflowed() const { return bytes > replaced_size_max; }

void OldRows::add(const std::string& key, const std::optional<SharedBytes>& row) {
  if (row) bytes += row->size();
  std::optional<SharedBytes>& kept = by_key[key];
  if (!overflowed()) kept = row.value_or(SharedBytes());
}

LogHead ChangeLog::head() const {
  const LogState& log = state_.log;
  return {{state_.recovered_era, state_.position, log.position_clock},
          prepares_.empty() ? log.clock : std::min(log.clock, *prepares_.begin())};
}

Stamp ChangeLog::tick(const WallReading& wall, Stamp floor) {
  Stamp& clock = state_.log.clock;
  clock = std::max({clock + 1, floor + 1, wall.commit});
  return clock;
}

void ChangeLog::close_prepare(Stamp stamp) {
  const auto found = prepares_.find(stamp);
  check(found != prepares_.end());
  prepares_.erase(found);
}

// A transaction can bring the lead back from a shard that has not reset yet. Waiting again would
// let two shards pass it to and fro for good, so the next reset is immediate.
bool ChangeLog::needs_reset(const WallReading& wall, Instant now) {
  if (state_.log.clock <= wall.latest + clock_lead_max) {
    if (now - last_ahead_ > kv::clock_error_max) was_reset_ = false;
    if (!was_reset_) ahead_since_.reset();
    return false;
  }
  last_ahead_ = now;
  if (!ahead_since_) ahead_since_ = now;
  return wall.steady != 0 && now - *ahead_since_ > kv::clock_error_max;
}

void ChangeLog::reset(const WallReading& wall, RowChanges& changes) {
  LogState& log = state_.log;
  was_reset_ = true;
  log.clock = log.last_marker = 0;
  // The empty row separates the positions before the reset from those after it.
  append_row({.stamp = tick(wall)}, changes);
  log.reset_position = state_.position;
  if (log.horizon != 0) log.horizon = log.clock;
}

bool ChangeLog::follows(const cluster::BucketProperties& bucket) const {
  const bool watched = state_.watched || bucket.watch;
  if (!is_stamped()) return !watched;
  return log_policy_of(bucket) == state_.log.policy && watched == (state_.log.horizon != 0);
}

void ChangeLog::follow(const cluster::BucketProperties& bucket, Epoch epoch,
                       const WallReading& wall) {
  LogState& log = state_.log;
  log.epoch = epoch;
  log.policy = log_policy_of(bucket);
  if (!state_.watched && !bucket.watch)
    log.horizon = 0;
  else if (log.horizon == 0)
    log.horizon = tick(wall);
}

void ChangeLog::begin_child() {
  const LogState parent = state_.log;
  state_.position = state_.value_bytes = 0;
  state_.log = {.clock = parent.clock,
                .born = parent.last_marker,
                .epoch = parent.epoch,
                .policy = parent.policy};
  if (parent.horizon != 0)
    state_.log.horizon = parent.last_marker != 0 ? parent.last_marker : parent.horizon;
}

std::size_t ChangeLog::old_size(std::string_view key, const KeyState& stored) const {
  if (stored.row.etag == 0 || !needs_old_row(key)) return 0;
  return key_row_overhead_max + stored.row.content_type.size() + stored.size;
}

std::size_t ChangeLog::old_size(const Part& part, const ReadSet& named,
                                const ShardRead& read) const {
  std::set<std::string_view> written;
  for (const KeyWrite& write : part.writes) written.insert(write.key);
  std::size_t size = 0;
  for (std::size_t at = 0; at < read.keys.size(); ++at)
    if (written.erase(named.keys[at].key) > 0) size += old_size(named.keys[at].key, read.keys[at]);
  for (const RangedKey& each : read.ranged)
    if (written.contains(each.key)) size += old_size(each.key, each.state);
  return size;
}

void ChangeLog::append(Part part, const OldRows& old, const EventTerms& terms,
                       RowChanges& changes) {
  state_.log.clock = std::max(state_.log.clock, part.stamp);
  if (!terms.watched && !streams_.any_open()) return;
  EventRow row{.stamp = part.stamp, .home = part.home};
  std::size_t next = 0;
  for (KeyWrite& write : part.writes) {
    while (!changes.at(next).key.starts_with(static_cast<char>(RowKind::key))) ++next;
    Written written{write, changes[next++].value.value_or(SharedBytes()), std::nullopt};
    // A put can follow the delete of the same key, whose lease has ended.
    if (!write.existed || (!row.events.empty() && row.events.back().key == write.key))
      written.old.emplace();
    else if (const auto found = old.by_key.find(write.key); found != old.by_key.end())
      written.old = found->second;
    add_event(written, terms, row, changes);
  }
  if (!row.events.empty()) append_row(std::move(row), changes);
}

void ChangeLog::add_event(const Written& written, const EventTerms& terms, EventRow& row,
                          RowChanges& changes) {
  KeyWrite& write = written.write;
  const bool existed = !written.old || !written.old->empty();
  std::optional<KeyRow> old;
  if (written.old && existed) old = from_bytes<KeyRow>(*written.old);
  const LoggedStream* const open = streams_.stream_of(write.key);
  const LoggedStream stream =
      open != nullptr && changes_item(write, existed, old) ? *open : LoggedStream();
  if (!terms.watched && stream.id == 0) return;

  const auto keep = [&](RowKind kind, const SharedBytes& image) {
    changes.push_back({event_image_key(kind, state_.position + 1, row.events.size()), image});
    state_.log.image_bytes += image.size();
    return image.size();
  };
  EventImages images{.stream = stream.id};
  if (write.row.etag != 0 && (terms.watched || stream.new_images))
    images.new_size = keep(RowKind::new_value, written.row);
  if (written.old && old && (state_.log.policy.old_values || stream.old_images)) {
    images.old_size = keep(RowKind::old_value, *written.old);
    images.old_expires = wall_expiry(*old, terms);
  }
  if (stream.id != 0)
    add_record(stream.id, row.events.size(), old || !existed || !stream.old_images, changes);
  row.images.push_back(images);
  row.events.push_back({.key = std::move(write.key),
                        .etag = write.row.etag,
                        .cause = write.cause,
                        .existed = existed,
                        .leased = write.row.lease != 0,
                        .expires = wall_expiry(write.row, terms)});
}

void ChangeLog::add_record(std::uint64_t stream, std::size_t index, bool complete,
                           RowChanges& changes) {
  LogState& log = state_.log;
  if (log.stream_records++ == 0) log.trimmed.streams = state_.position;
  changes.push_back({stream_index_key(stream, state_.position + 1), SharedBytes()});
  if (complete) return;
  // Readers must get an error, and not a record without its image.
  streams_.trim(stream, {state_.position + 1, static_cast<std::uint32_t>(index)});
  streams_.save(stream, changes);
  log.stream_lost = state_.time;
}

void ChangeLog::append_marker(std::uint32_t child, std::uint32_t depth, RowChanges& changes) {
  const Stamp stamp = state_.log.last_marker = state_.log.clock;
  EventRow marker{.events = {KeyEvent{"", child}}, .stamp = stamp};
  marker.images.resize(1);
  append_row(std::move(marker), changes);
  streams_.split({depth, state_.position + 1, stamp}, changes);
}

void ChangeLog::append_row(EventRow row, RowChanges& changes) {
  LogState& log = state_.log;
  row.time = state_.time;
  row.clock = log.clock;
  row.previous_clock = std::exchange(log.position_clock, log.clock);
  row.resolved = head().resolved;
  SharedBytes bytes(to_bytes(row));
  if (is_stamped()) log.event_bytes += bytes.size();
  changes.push_back({row_key(RowKind::events, ++state_.position), std::move(bytes)});
}

}  // namespace ouro::strong
