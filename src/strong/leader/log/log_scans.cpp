#include "strong/leader/log/log_scans.hpp"

#include "base/coding.hpp"
#include "strong/leader/effects.hpp"
#include "strong/model/cursors.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Of the event rows that one poll examines. The row that exceeds it is the last.
constexpr std::size_t poll_bytes_max = 128 * 1024;
constexpr std::size_t poll_value_bytes_max = std::size_t{1} << 20;

Failure values_gone(const std::string& which) {
  return {FailureCode::cursor_too_old,
          "the " + which + " after this cursor are not kept; list the bucket and watch again"};
}

template <class Row>
Outcome<Row> read_log_row(const Rows& rows, const std::string& key,
                          const engine::Snapshot* snapshot = nullptr) {
  const Result<std::optional<SharedBytes>> stored = rows.get(key, {.snapshot = snapshot});
  if (!stored) return storage_failure(stored.error());
  const std::optional<SharedBytes>& bytes = *stored;
  if (!bytes) {
    const auto kind = static_cast<RowKind>(key.front());
    if (kind == RowKind::events) return events_gone();
    return values_gone(kind == RowKind::old_value ? "old values" : "values");
  }
  std::optional<Row> row = from_bytes<Row>(*bytes);
  if (!row) return storage_failure(corrupt_row(key));
  return std::move(*row);
}

EventValue event_value_of(KeyRow& row) {
  return {std::move(row.content_type), std::move(row.value), std::move(row.meta)};
}

bool is_wanted_change(const KeyEvent& event, const PollCall& poll) {
  return !event.is_marker() && event.key.starts_with(poll.prefix);
}

/// add_images() for a row without a stamp, whose values are in a ValueRow.
Outcome<std::size_t> add_unstamped_values(const Rows& rows, const PollCall& poll,
                                          std::uint64_t position, EventRow& row) {
  bool needed = false;
  for (const KeyEvent& event : row.events) {
    if (!is_wanted_change(event, poll)) continue;
    if (poll.old) return values_gone("old values");
    needed = needed || (poll.values && event.etag != 0);
  }
  std::size_t bytes = 0;
  if (!needed) return bytes;
  const std::string key = row_key(RowKind::values, position);
  Outcome<ValueRow> stored = read_log_row<ValueRow>(rows, key);
  if (!stored) return stored.error();
  const auto stores = [](const KeyEvent& event) { return event.etag != 0; };
  if (std::ssize(stored->values) != std::ranges::count_if(row.events, stores))
    return storage_failure(corrupt_row(key));
  auto value = stored->values.begin();
  for (KeyEvent& event : row.events) {
    if (!stores(event)) continue;
    bytes += value->content_type.size() + value->bytes.size();
    event.value = std::move(*value++);
  }
  return bytes;
}

/// Gives the events at `position` the values that the poll wants, and returns their size.
Outcome<std::size_t> add_images(const Rows& rows, const PollCall& poll, std::uint64_t position,
                                EventRow& row) {
  if (row.clock == 0) return add_unstamped_values(rows, poll, position, row);
  std::size_t bytes = 0;
  for (std::size_t index = 0; index < row.events.size(); ++index) {
    KeyEvent& event = row.events[index];
    const EventImages& images = row.images[index];
    if (!is_wanted_change(event, poll)) continue;
    if (poll.values && event.etag != 0) {
      Outcome<KeyRow> image =
          read_log_row<KeyRow>(rows, event_image_key(RowKind::new_value, position, index));
      if (!image) return image.error();
      event.value = event_value_of(*image);
      bytes += images.new_size;
    }
    if (poll.old && event.existed) {
      Outcome<KeyRow> image =
          read_log_row<KeyRow>(rows, event_image_key(RowKind::old_value, position, index));
      if (!image) return image.error();
      event.old = OldValue{image->etag, images.old_expires, event_value_of(*image)};
      bytes += images.old_size;
    }
  }
  return bytes;
}

Outcome<StreamRecord> read_record(const Rows& rows, const RecordScan& scan, const EventRow& row,
                                  StreamPosition at) {
  const KeyEvent& event = row.events[at.index];
  StreamRecord record{.at = at,
                      .key = event.key,
                      .existed = event.existed,
                      .deleted = event.etag == 0,
                      .stamp = row.stamp,
                      .cause = event.cause};
  const auto image_of = [&](RowKind kind, bool wanted) -> Outcome<KeyRow> {
    if (!wanted) return KeyRow();
    return read_log_row<KeyRow>(rows, event_image_key(kind, at.position, at.index),
                                scan.snapshot.get());
  };
  const Outcome<KeyRow> before =
      image_of(RowKind::old_value, scan.stream.old_images && record.existed);
  if (!before) return before.error();
  const Outcome<KeyRow> after =
      image_of(RowKind::new_value, scan.stream.new_images && !record.deleted);
  if (!after) return after.error();
  record.old_value = before->value;
  record.new_value = after->value;
  return record;
}

/// Adds the records of the row at `page.next`. False if the page is full before one of them.
Outcome<bool> add_records(const Rows& rows, const RecordScan& scan, StreamPage& page,
                          std::size_t& bytes) {
  StreamPosition& at = page.next;
  const Outcome<EventRow> row =
      read_log_row<EventRow>(rows, row_key(RowKind::events, at.position), scan.snapshot.get());
  if (!row) return row.error();
  for (; at.index < row->images.size(); ++at.index) {
    if (row->images[at.index].stream != scan.stream.id) continue;
    if (page.records.size() == scan.limit) return false;
    Outcome<StreamRecord> record = read_record(rows, scan, *row, at);
    if (!record) return record.error();
    bytes += record->key.size() + record->old_value.size() + record->new_value.size();
    if (bytes > stream_page_bytes_max && !page.records.empty()) return false;
    page.records.push_back(std::move(*record));
  }
  return true;
}

}  // namespace

ShardResponse scan_events(const Rows& rows, const PollCall& poll, FeedPosition after,
                          const LogHead& head) {
  Events found{.position = after};
  std::size_t bytes = 0, value_bytes = 0;
  Failure failure = events_gone();
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    const std::optional<NumberedKey> position = split_row_key(key);
    std::optional<EventRow> row = from_bytes<EventRow>(value);
    if (!position || !row) return ScanStep::corrupt;
    if (position->number != found.position.count + 1 ||
        !has_clock(found.position, row->previous_clock))
      return ScanStep::stop;
    const Outcome<std::size_t> added = add_images(rows, poll, position->number, *row);
    if (!added) {
      failure = added.error();
      return ScanStep::stop;
    }
    found.position = {after.recovered_era, position->number, row->clock};
    found.resolved = row->resolved;
    std::erase_if(row->events, [&](const KeyEvent& event) { return !event.concerns(poll.prefix); });
    if (!row->events.empty())
      found.groups.push_back({position->number, std::move(row->events), row->stamp, row->home,
                              row->clock, row->previous_clock});
    bytes += key.size() + value.size();
    value_bytes += *added;
    return bytes < poll_bytes_max && value_bytes < poll_value_bytes_max ? ScanStep::next
                                                                        : ScanStep::stop;
  };
  engine::Range range{row_key(RowKind::events, after.count + 1),
                      row_key(RowKind::events, head.position.count + 1)};
  const Status scanned = scan_rows(rows, std::move(range), nullptr, visit);
  if (!scanned) return storage_failure(scanned.error());
  if (found.position.count == after.count) return failure;
  if (found.position.count == head.position.count) found.resolved = head.resolved;
  return found;
}

ShardResponse seek_events(const Rows& rows, Stamp since, std::uint64_t first, FeedPosition last) {
  std::vector<EventGroup> marker;
  while (first < last.count) {
    const std::uint64_t middle = last.count - (last.count - first) / 2;
    const Outcome<EventRow> row = read_log_row<EventRow>(rows, row_key(RowKind::events, middle));
    if (!row) return row.error();
    if (row->clock < since) {
      first = middle;
      continue;
    }
    last = {last.recovered_era, middle - 1, row->previous_clock};
    marker.clear();
    if (std::ranges::any_of(row->events, &KeyEvent::is_marker))
      marker.push_back({middle, row->events});
  }
  return Events{.groups = std::move(marker), .position = last};
}

ShardResponse scan_records(const Rows& rows, const RecordScan& scan, StreamPage page) {
  std::size_t bytes = 0;
  Outcome<bool> has_room = true;
  const auto visit = [&](std::string_view key, const SharedBytes& /*value*/) {
    const std::optional<NumberedKey> entry = split_row_key(key);
    if (!entry || entry->rest.size() != sizeof(std::uint64_t)) return ScanStep::corrupt;
    page.next = std::max(page.next, StreamPosition{load_big64(entry->rest.data())});
    has_room = add_records(rows, scan, page, bytes);
    return has_room && *has_room ? ScanStep::next : ScanStep::stop;
  };
  engine::Range range{stream_index_key(scan.stream.id, page.next.position),
                      stream_index_key(scan.stream.id, scan.end)};
  const Status scanned = scan_rows(rows, std::move(range), scan.snapshot.get(), visit);
  if (!scanned) return storage_failure(scanned.error());
  if (!has_room) return has_room.error();
  if (*has_room) page.next = {scan.end};
  return page;
}

}  // namespace ouro::strong
