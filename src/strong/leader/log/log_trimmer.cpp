#include "strong/leader/log/log_trimmer.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::strong {
namespace {

/// Of the events that one scan examines. The row that exceeds it is the last.
constexpr std::size_t trimmed_events_max = 1024;
/// Rows may stay so much longer, so that a busy shard deletes them in batches.
constexpr ShardTime log_trim_slack_ms = 2000;
constexpr Duration log_trim_error_pause = std::chrono::seconds(5);

bool has_records(const EventRow& row) {
  return std::ranges::any_of(row.images,
                             [](const EventImages& images) { return images.stream != 0; });
}

}  // namespace

void LogTrimmer::tick() {
  if (term_.host.now() < scan_at_ || !has_work()) return;
  const std::optional<Scan> next = next_scan();
  if (!next) return;
  scan_at_ = Instant::max();
  term_.effects.offload(
      [scan = *next](const Rows& rows) { return run(rows, scan); },
      [this, reason = next->reason](Result<Found> found) { finish(reason, std::move(found)); });
}

bool LogTrimmer::has_work() const {
  const LogState& log = term_.journal.change_log().state();
  return log.trimmed.events < term_.journal.position().count || log.stream_records > 0;
}

// What has expired goes first, so that nothing is dropped early for its sake.
std::optional<LogTrimmer::Scan> LogTrimmer::next_scan() {
  const LogState& log = term_.journal.change_log().state();
  const TrimPoints& trimmed = log.trimmed;
  const std::uint64_t last = term_.journal.applied_head().position.count;
  const ShardTime now = term_.journal.time(), retention = retention_ms(log.policy);
  if (trimmed.events < last && oldest_event_ + retention + log_trim_slack_ms <= now)
    return Scan{Reason::event_age, trimmed.events, last, now - retention, true};
  const std::uint64_t records = log.stream_records > 0 ? trimmed.streams : last;
  if (records < last && oldest_record_ + stream_retention_ms() + log_trim_slack_ms <= now)
    return Scan{Reason::record_age, records, last, now - stream_retention_ms()};

  // Without `history`, a watch that needs no values keeps its ten minutes.
  const bool drops_events = log.policy.history_seconds != 0 || log.horizon == 0;
  const std::uint64_t after = std::min(drops_events ? trimmed.events : trimmed.values, records);
  const std::uint64_t bytes = limited_bytes(log);
  const std::uint64_t limit = std::min(bytes_limit(log), term_.host.log_limit());
  if (bytes <= limit || after >= last) return std::nullopt;
  return Scan{Reason::space, after, last, bytes - limit, drops_events};
}

Result<LogTrimmer::Found> LogTrimmer::run(const Rows& rows, const Scan& scan) {
  const bool for_space = scan.reason == Reason::space;
  Found found{{.early = for_space}};
  std::uint64_t reached = scan.last, bytes = 0;
  std::size_t examined = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    const std::optional<NumberedKey> position = split_row_key(key);
    std::optional<EventRow> row = from_bytes<EventRow>(value);
    if (!position || !row) return ScanStep::corrupt;
    found.time = row->time;
    found.more = examined >= trimmed_events_max;
    if (found.more || (for_space ? bytes >= scan.bound : row->time > scan.bound)) {
      reached = position->number - 1;
      return ScanStep::stop;
    }
    examined += std::max<std::size_t>(row->events.size(), 1);
    if (scan.reason == Reason::record_age && !has_records(*row)) return ScanStep::next;
    bytes += value.size();
    for (const EventImages& images : row->images) bytes += images.new_size + images.old_size;
    found.trim.rows.push_back({position->number, value.size(), std::move(*row)});
    return ScanStep::next;
  };
  engine::Range range{row_key(RowKind::events, scan.after + 1),
                      row_key(RowKind::events, scan.last + 1)};
  if (const Status scanned = scan_rows(rows, std::move(range), nullptr, visit); !scanned)
    return scanned.error();
  if (scan.drops_events) found.trim.to.events = reached;
  if (scan.reason != Reason::record_age) found.trim.to.values = reached;
  if (scan.reason != Reason::event_age) found.trim.to.streams = reached;
  return found;
}

void LogTrimmer::finish(Reason reason, Result<Found> found) {
  if (!found) {  // the engine reports corruption by itself
    scan_at_ = term_.host.now() + log_trim_error_pause;
    return;
  }
  if (reason == Reason::event_age) oldest_event_ = found->time;
  if (reason == Reason::record_age) oldest_record_ = found->time;
  term_.journal.trim(found->trim);
  // Writers that keep the journal congested slow the trims down, but must not stop them.
  Continuation next = [this, more = found->more] {
    scan_at_ = Instant::min();
    if (more) tick();
  };
  if (term_.journal.congested()) return term_.journal.after_apply(std::move(next));
  term_.effects.defer(std::move(next));
}

}  // namespace ouro::strong
