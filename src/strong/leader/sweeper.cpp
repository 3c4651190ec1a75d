#include "strong/leader/sweeper.hpp"

#include "strong/leader/head_rows.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/key_head.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t sweep_rows_max = 1024;
constexpr std::uint64_t sweep_bytes_max = std::uint64_t{16} << 20;
/// Bounds the rows that are read ahead, and the deletions that wait for holds.
constexpr std::size_t upcoming_rows_max = 8192;
/// The expiry index is read this far ahead. No TTL is as short, so later writes sort after it.
constexpr ShardTime read_ahead_ms = 900;
/// It is read again when no more than this is left.
constexpr ShardTime read_ahead_min_ms = 400;
/// Receipts and values may stay so much longer, so that a busy shard deletes them in batches.
constexpr ShardTime trim_slack_ms = 2000;
constexpr Duration sweep_error_pause = std::chrono::seconds(5);

/// When a row of an index or a ValueRow is due; nothing if it is malformed.
std::optional<ShardTime> due_time_of(std::string_view key, const SharedBytes& value) {
  const auto kind = static_cast<RowKind>(key.front());
  if (kind == RowKind::values) {
    const std::optional<ValueRow> row = from_bytes<ValueRow>(value);
    return row ? std::optional(row->time + event_retention_ms) : std::nullopt;
  }
  const std::optional<NumberedKey> index = split_row_key(key);
  return index && !index->rest.empty() ? std::optional(index->number) : std::nullopt;
}

/// A receipt never changes, so it needs no hold.
void delete_receipt(const std::string& index_row, RowChanges& changes) {
  changes.push_back(delete_row(index_row));
  changes.push_back(delete_row(std::string(split_row_key(index_row)->rest)));
}

}  // namespace

Sweeper::Sweeper(TermContext& term) : term_(term) {
  from(Sweep::receipts) = row_key(RowKind::retention);
  from(Sweep::values) = row_key(RowKind::values);
  rewind();
}

void Sweeper::expire(ShardTime key_time) {
  RowChanges receipts;  // that release 0.2.0 has indexed among the keys
  for (std::size_t rows = 0; rows < sweep_rows_max && !upcoming_.empty(); ++rows) {
    const NumberedKey index = *split_row_key(upcoming_.front());
    if (index.number > key_time || term_.journal.congested()) break;
    if (static_cast<RowKind>(index.rest.front()) == RowKind::key)
      term_.remover.remove_if_due(std::string(index.rest.substr(1)));
    else
      delete_receipt(upcoming_.front(), receipts);
    upcoming_.pop_front();
  }
  if (!receipts.empty()) term_.journal.write(std::move(receipts));
}

void Sweeper::tick() {
  if (!scanning_ && term_.remover.take_failure()) {
    paused_until_ = term_.host.now() + sweep_error_pause;
    rewind();
  }
  expire(term_.journal.key_time());
  if (scanning_ || term_.journal.congested() || term_.host.now() < paused_until_) return;
  for (std::size_t tried = 0; tried < sweeps; ++tried) {
    const auto sweep = static_cast<Sweep>(turn_++ % sweeps);
    if (is_due(sweep)) return start(sweep);
  }
  // The purge has skipped the moved keys, so the child must inherit it.
  if (term_.ownership.is_handing_over()) return;
  if (term_.journal.purging() && from(Sweep::purge).empty() && term_.remover.pending() == 0)
    term_.journal.finish_purge();
}

ShardTime Sweeper::next_expiry() const {
  const ShardTime known = upcoming_.empty() ? no_expiry : split_row_key(upcoming_.front())->number;
  return std::min({known, scanned_alarm_, term_.journal.alarms().expiry});
}

bool Sweeper::has_work() const {
  const Alarms& alarms = term_.journal.alarms();
  return std::min({next_expiry(), alarms.receipts, alarms.values}) != no_expiry;
}

bool Sweeper::is_due(Sweep sweep) {
  if (sweep == Sweep::purge) return term_.journal.purging() && !from(sweep).empty();
  const ShardTime alarm = *alarm_of(sweep);
  if (sweep == Sweep::expiry)
    return alarm <= term_.journal.key_time() + read_ahead_min_ms &&
           upcoming_.size() + term_.remover.pending() < upcoming_rows_max;
  if (sweep == Sweep::values && alarm != no_expiry && excess_value_bytes() > 0) return true;
  return alarm <= term_.journal.time();
}

// Out of space, all of them go, so that deleting keys frees their space.
std::uint64_t Sweeper::excess_value_bytes() const {
  const std::uint64_t kept = term_.journal.is_out_of_space() ? 0 : event_value_bytes_max;
  return std::max(term_.journal.value_bytes(), kept) - kept;
}

ShardTime* Sweeper::alarm_of(Sweep sweep) {
  Alarms& alarms = term_.journal.alarms();
  const std::array<ShardTime*, sweeps> all{&alarms.expiry, &alarms.receipts, &alarms.values,
                                           nullptr};
  return all[static_cast<std::size_t>(sweep)];
}

Result<Sweeper::Found> Sweeper::run(const Rows& rows, const Scan& scan) {
  const bool purges = scan.sweep == Sweep::purge;
  Found found{.resume = purges ? std::string() : scan.from};
  std::size_t examined = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    std::optional<ShardTime> due = 0;
    bool selected = true;
    if (purges) {
      const std::optional<KeyRow> row = decode_key_row(value);
      if (!row) return ScanStep::corrupt;
      selected = row->lease != 0 && row->lease < scan.bound;
    } else {
      due = due_time_of(key, value);
      if (!due) return ScanStep::corrupt;
    }
    const bool early = *due > scan.bound && found.bytes >= scan.excess;
    found.more = !early && (examined++ == sweep_rows_max || found.bytes >= sweep_bytes_max);
    if (early || found.more) {
      found.next = early && scan.sweep != Sweep::expiry ? *due + trim_slack_ms : *due;
      if (purges) found.resume = key;
      return ScanStep::stop;
    }
    if (selected) found.rows.emplace_back(key);
    found.bytes += value.size();
    return ScanStep::next;
  };
  std::string end = rows_of(static_cast<RowKind>(scan.from.front())).end;
  const Status scanned = scan_rows(HeadRows(rows), {scan.from, std::move(end)}, nullptr, visit);
  if (!scanned) return scanned.error();
  // Rows that are written later sort after those that were due.
  if (!purges && !found.rows.empty()) found.resume = found.rows.back() + '\0';
  return found;
}

void Sweeper::start(Sweep sweep) {
  scanning_ = true;
  Scan scan{sweep, from(sweep), term_.journal.time()};
  if (sweep == Sweep::expiry) {
    scan.bound = term_.journal.key_time() + read_ahead_ms;
    scanned_alarm_ = *alarm_of(sweep);
  }
  if (sweep == Sweep::values) scan.excess = excess_value_bytes();
  if (sweep == Sweep::purge) scan.bound = first_revision(term_.journal.position().recovered_era);
  // The scan sees all writes so far. Later ones lower the alarm again by themselves.
  if (ShardTime* const alarm = alarm_of(sweep)) *alarm = no_expiry;
  term_.journal.after_apply([this, scan = std::move(scan)] {
    term_.effects.offload(
        [scan](const Rows& rows) { return run(rows, scan); },
        [this, sweep = scan.sweep](Result<Found> found) { finish(sweep, std::move(found)); });
  });
}

void Sweeper::finish(Sweep sweep, Result<Found> found) {
  scanning_ = false;
  scanned_alarm_ = no_expiry;
  if (ShardTime* const alarm = alarm_of(sweep)) *alarm = found ? std::min(*alarm, found->next) : 0;
  if (!found) {
    paused_until_ = term_.host.now() + sweep_error_pause;
    return;
  }
  from(sweep) = std::move(found->resume);
  const bool backlog = found->more || term_.journal.purging();
  remove(sweep, std::move(*found));
  if (backlog) term_.effects.defer([this] { tick(); });
}

void Sweeper::remove(Sweep sweep, Found found) {
  RowChanges changes;
  for (std::string& row : found.rows) {
    if (sweep == Sweep::expiry)
      upcoming_.push_back(std::move(row));
    else if (sweep == Sweep::purge)
      term_.remover.remove_if_due(row.substr(1));
    else if (sweep == Sweep::receipts)
      delete_receipt(row, changes);
    else
      changes.push_back(delete_row(std::move(row)));
  }
  if (sweep == Sweep::expiry) expire(term_.journal.key_time());
  if (changes.empty()) return;
  if (sweep == Sweep::values)
    term_.journal.delete_values(std::move(changes), found.bytes);
  else
    term_.journal.write(std::move(changes));
}

void Sweeper::rewind() {
  from(Sweep::expiry) = row_key(RowKind::expiry);
  from(Sweep::purge) = row_key(RowKind::key);
  upcoming_.clear();
  term_.journal.alarms().expiry = 0;
}

}  // namespace ouro::strong
