#include "strong/leader/sweeper.hpp"

#include "strong/model/encoding.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t sweep_rows_max = 1024;
/// Events may stay so much longer, so that a busy shard trims them in batches.
constexpr ShardTime trim_slack_ms = 2000;
constexpr Duration sweep_error_pause = std::chrono::seconds(5);

}  // namespace

Sweeper::Sweeper(TermContext& term) : term_(term), trim_from_(row_key(RowKind::events)) {
  rewind();
}

void Sweeper::tick() {
  if (scanning_ || term_.journal.congested() || term_.host.now() < paused_until_) return;
  const ShardTime now = term_.journal.time();
  const Journal::Alarms& alarms = term_.journal.alarms();
  // The most overdue goes first, so that neither starves the other.
  if (std::min(alarms.expiry, alarms.trim) <= now)
    return start(alarms.expiry <= alarms.trim ? Sweep::expiry : Sweep::trim);
  if (!term_.journal.purging()) return;
  if (!purge_from_.empty()) return start(Sweep::purge);
  if (deleting_ == 0) term_.journal.finish_purge();
}

bool Sweeper::has_work() const {
  const Journal::Alarms& alarms = term_.journal.alarms();
  return alarms.expiry != no_expiry || alarms.trim != no_expiry;
}

// `bound` is the shard's time, or for a purge the first valid lease id.
Result<Sweeper::Found> Sweeper::scan(const Rows& rows, Sweep sweep, std::string from,
                                     std::uint64_t bound) {
  Found found{.resume = sweep == Sweep::purge ? std::string() : from};
  std::size_t examined = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    ShardTime due = 0;
    bool selected = true;
    if (sweep == Sweep::expiry) {
      const std::optional<NumberedKey> index = split_row_key(key);
      if (!index || index->rest.empty()) return ScanStep::corrupt;
      due = index->number;
    } else if (sweep == Sweep::trim) {
      const std::optional<EventRow> row = from_bytes<EventRow>(value);
      if (!row) return ScanStep::corrupt;
      due = row->time + event_retention_ms;
    } else {
      const std::optional<KeyRow> row = from_bytes<KeyRow>(value);
      if (!row) return ScanStep::corrupt;
      selected = row->lease != 0 && row->lease < bound;
    }
    if (due > bound || examined++ == sweep_rows_max) {
      found.next = due > bound && sweep == Sweep::trim ? due + trim_slack_ms : due;
      if (sweep == Sweep::purge) found.resume = key;
      return ScanStep::stop;
    }
    if (selected) found.rows.emplace_back(key);
    return ScanStep::next;
  };
  std::string end = rows_of(static_cast<RowKind>(from.front())).end;
  const Status scanned = scan_rows(rows, {std::move(from), std::move(end)}, nullptr, visit);
  if (!scanned) return scanned.error();
  // Rows that are written later sort after those that were due.
  if (sweep != Sweep::purge && !found.rows.empty()) found.resume = found.rows.back() + '\0';
  return found;
}

void Sweeper::start(Sweep sweep) {
  scanning_ = true;
  std::string from = purge_from_;
  std::uint64_t bound = term_.journal.time();
  // The scan sees all writes so far. Later ones lower the alarm again by themselves.
  if (sweep == Sweep::expiry) {
    from = expiry_from_;
    term_.journal.alarms().expiry = no_expiry;
  } else if (sweep == Sweep::trim) {
    from = trim_from_;
    term_.journal.alarms().trim = no_expiry;
  } else {
    bound = first_revision(term_.journal.position().recovered_era);
  }
  term_.journal.after_apply([this, sweep, from = std::move(from), bound] {
    term_.effects.offload(
        [sweep, from, bound](const Rows& rows) { return scan(rows, sweep, from, bound); },
        [this, sweep](Result<Found> found) { finish(sweep, std::move(found)); });
  });
}

void Sweeper::finish(Sweep sweep, Result<Found> found) {
  scanning_ = false;
  Journal::Alarms& alarms = term_.journal.alarms();
  if (!found) {
    paused_until_ = term_.host.now() + sweep_error_pause;
    const ShardTime now = term_.journal.time();
    if (sweep != Sweep::purge) (sweep == Sweep::expiry ? alarms.expiry : alarms.trim) = now;
    return;
  }
  // After a read error, rewind() has set where the next scan starts.
  const bool rewound = term_.host.now() < paused_until_;
  if (sweep == Sweep::expiry) {
    if (!rewound) expiry_from_ = std::move(found->resume);
    alarms.expiry = std::min(alarms.expiry, found->next);
    expire(found->rows);
  } else if (sweep == Sweep::trim) {
    trim_from_ = std::move(found->resume);
    alarms.trim = std::min(alarms.trim, found->next);
    RowChanges changes;
    changes.reserve(found->rows.size() + 1);
    for (std::string& key : found->rows) changes.push_back(delete_row(std::move(key)));
    if (!changes.empty()) term_.journal.write(std::move(changes));
  } else {
    if (!rewound) purge_from_ = std::move(found->resume);
    for (const std::string& key : found->rows) delete_if_due(key.substr(1));
  }
  const bool backlog = found->rows.size() == sweep_rows_max || term_.journal.purging();
  if (backlog) term_.effects.defer([this] { tick(); });
}

void Sweeper::expire(const std::vector<std::string>& index_rows) {
  RowChanges receipts;
  for (const std::string& index_row : index_rows) {
    const std::string_view target = split_row_key(index_row)->rest;
    if (static_cast<RowKind>(target.front()) == RowKind::key) {
      delete_if_due(std::string(target.substr(1)));
    } else {  // a receipt never changes, so it needs no hold
      receipts.push_back(delete_row(index_row));
      receipts.push_back(delete_row(std::string(target)));
    }
  }
  if (!receipts.empty()) term_.journal.write(std::move(receipts));
}

void Sweeper::delete_if_due(std::string key) {
  struct Deletion {
    ReadSet reads;
    HoldId hold = 0;
  };
  const auto deletion = std::make_shared<Deletion>();
  deletion->reads.keys.push_back({std::move(key), true, false});
  ++deleting_;
  deletion->hold =
      term_.holds.acquire(claims_of(deletion->reads), Instant::max(), [this, deletion](bool) {
        term_.reader.read(deletion->reads, [this, deletion](Result<SeenRows> seen) {
          --deleting_;
          term_.holds.release(deletion->hold);
          check_key(deletion->reads, std::move(seen));
        });
      });
}

void Sweeper::check_key(const ReadSet& reads, Result<SeenRows> seen) {
  if (!seen) {
    paused_until_ = term_.host.now() + sweep_error_pause;
    return rewind();
  }
  const KeyRow& row = seen->read.keys[0].row;
  const bool expired = row.expires != 0 && row.expires <= term_.journal.time();
  const bool lost =
      row.lease != 0 && row.lease < first_revision(term_.journal.position().recovered_era);
  if (!expired && !lost) return;
  Part part;
  part.writes.push_back({reads.keys[0].key, {}, 0, row.expires});
  term_.journal.write(std::move(part));
}

void Sweeper::rewind() {
  expiry_from_ = row_key(RowKind::expiry);
  purge_from_ = row_key(RowKind::key);
  term_.journal.alarms().expiry = 0;
}

}  // namespace ouro::strong
