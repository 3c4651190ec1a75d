#include "kv/repair/dot_log_trimmer.hpp"

#include "base/check.hpp"
#include "cluster/log_limits.hpp"
#include "engine/reserve.hpp"
#include "kv/flow/committed.hpp"
#include "kv/model/exact_difference.hpp"
#include "kv/repair/arc_status.hpp"
#include "kv/repair/dot_log.hpp"
#include "kv/repair/trim_step.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t rows_at_once = 4096;
constexpr std::size_t rows_trimmed_least = 64;
constexpr Duration between_trims = std::chrono::milliseconds(1);
constexpr std::size_t rows_dated = 64;
/// Who was compared within this is there, and fetches what it lacks.
constexpr Duration present_within = std::chrono::seconds(10);

/// Owners normally confirm a write within two comparisons. After so many, it gets its own row.
constexpr int journal_intervals = 4;

/// Twice as many for each second that the round over all arcs has taken: it must come to an end
/// also where much has piled up, or each batch waits long.
std::size_t rows_to_trim(Duration round) {
  const auto doublings = std::min<Duration::rep>(round / std::chrono::seconds(1), 16);
  return std::min(rows_trimmed_least << doublings, rows_at_once);
}

struct RowsToTrim {
  LoggedRows found;
  StoredSummary stored;
};

Result<RowsToTrim> read_rows_to_trim(engine::Db& db, ArcId arc, const DotSet& dots,
                                     std::size_t count) {
  Result<LoggedRows> found = logged_rows(db, arc, dots, count);
  if (!found) return found.error();
  Result<StoredSummary> stored = read_summary(db, arc, nullptr);
  if (!stored) return stored.error();
  return RowsToTrim{*std::move(found), *std::move(stored)};
}

/// Not synced: rows that come back after a crash do no harm. A full disk would reject the summary
/// that goes with the removals, so the batch may use the reserve.
Task<Status> commit_trim(engine::Db& db, engine::Batch batch) {
  if (!engine::reserve_of(db).in_use)
    co_return co_await committed(db, std::move(batch), engine::Durability::memory);
  using Committed = Result<engine::Sequence>;
  auto start = [&](Reply<Committed> reply) {
    const auto done = std::make_shared<Reply<Committed>>(std::move(reply));
    const Status queued =
        engine::commit_from_reserve(db, std::move(batch), engine::Durability::memory,
                                    [done](Committed result) { (*done)(std::move(result)); });
    if (!queued) (*done)(queued.error());
  };
  auto waiting = await_reply<Committed>(start);
  const Committed written = co_await std::move(waiting);
  if (!written) co_return written.error();
  co_return Status();
}

void note_released(ArcLedger& ledger, const DotSet& dots, const std::vector<LoggedRow>& rows) {
  for (const LoggedRow& row : rows) {
    if (!ledger.measured.contains(row.dot)) continue;
    // Rows of an arc that was cut in two may have become smaller since they were counted.
    ledger.log_rows -= std::min<std::uint64_t>(ledger.log_rows, 1);
    ledger.log_bytes -= std::min<std::uint64_t>(ledger.log_bytes, row.bytes);
  }
  ledger.trimmed.add(dots);
  ledger.measured = exact_difference(ledger.measured, dots);
  if (ledger.measured.empty()) ledger.log_rows = ledger.log_bytes = 0;
}

/// Changes when the arc's log is dropped, split or rebuilt; nothing while it must not be trimmed.
std::optional<std::uint64_t> life_of_log(const HomeState& state, ArcId arc) {
  const auto found = state.arcs.find(arc);
  if (found == state.arcs.end() || state.dropping(arc) || !state.log_is_whole(arc))
    return std::nullopt;
  return found->second.lives;
}

/// Those of the measured dots that every recently compared owner has.
DotSet held_by_present_owners(const ArcLedger& ledger, Instant now) {
  std::vector<NodeId> present;
  for (const auto& [node, record] : ledger.peers)
    if (now - record.compared <= present_within) present.push_back(node);
  return ledger.common(ledger.measured, present);
}

}  // namespace

void DotLogTrimmer::start_round(Nursery& nursery) {
  if (!std::exchange(retiring_, true)) nursery.spawn(retire_journal());
  if (!std::exchange(keeping_, true)) nursery.spawn(keep_logs());
}

Task<void> DotLogTrimmer::retire_journal() {
  std::map<unsigned, bool> watched;
  for (const unsigned family : arcs_.view()->families())
    watched[family] = arcs_.view()->watches(family);
  DotJournal::Obsolete obsolete = [&](ArcId arc, const DotSet& dots) {
    if (parts_.home.state().is_seed_source(arc)) return DotSet();
    const OwnedArc* const owned = arcs_.find(arc);
    return owned == nullptr || watched[arc.n] ? DotSet()
                                              : owned->ledger.common(dots, owned->others);
  };
  Task<Status> retiring = parts_.home.committer().journal().retire(
      parts_.lane, journal_intervals * parts_.limits.interval, std::move(obsolete));
  // After an error the next round continues.
  retired_ = co_await std::move(retiring);
  retiring_ = false;
}

Task<void> DotLogTrimmer::keep_logs() {
  keeping_since_ = parts_.loop.clock().now();
  const std::vector<ArcId> arcs = arcs_.ids();
  Status all;
  for (const ArcId arc : arcs) {
    if (stopping_ || paused_) break;
    // Of an arc that was just cut in two a part of the log is still on its way.
    if (arcs_.find(arc) == nullptr || !parts_.home.state().log_is_whole(arc)) continue;
    const Status kept = co_await keep_log(arc);
    if (!kept) all = kept;
  }
  const Status cut = co_await cut_logs();
  if (parts_.loop.clock().now() >= next_retention_) {
    const Status applied = co_await apply_retention();
    if (!applied) all = applied;
  }
  kept_ = cut ? all : cut;
  keeping_ = false;
}

// Rows go once all owners have what they tell, and all who are about to be owners; those of watched
// buckets stay until apply_retention() removes them.
Task<Status> DotLogTrimmer::keep_log(ArcId arc) {
  OwnedArc& owned = *arcs_.find(arc);
  ArcLedger& ledger = owned.ledger;
  const Result<DotSet> mine = parts_.home.streams().visible_clock(arc);
  if (!mine) co_return mine.error();
  DotSet kept = exact_difference(*mine, ledger.trimmed);
  const Instant now = parts_.loop.clock().now();
  const bool due = now - ledger.looked_at_log >= parts_.limits.log_interval ||
                   kept.dot_count() >= ledger.log_rows + parts_.limits.log_rows;
  if (kept.empty() || !due) co_return Status();
  ledger.looked_at_log = now;
  // Their rows may still come, and would then be neither counted nor trimmed.
  kept = exact_difference(kept, parts_.home.committer().journal().held(arc));
  DotSet everywhere = ledger.common(kept, owned.others);
  if (parts_.home.state().is_seed_source(arc)) everywhere = DotSet();
  check(mine->covers(everywhere));  // R12: entries of a stream in progress must stay
  const Status trimmed = co_await trim(arc, std::move(everywhere));
  if (!trimmed || arcs_.find(arc) == nullptr) co_return trimmed;
  const ArcLedger& after = arcs_.find(arc)->ledger;
  const Status measured = co_await measure(
      arc, exact_difference(exact_difference(kept, after.trimmed), after.measured));
  if (!measured) co_return measured;
  co_return co_await date_log(arc);
}

// Not at the governor's pace: this must keep up with clients' writes, and would take from repairs
// the more the more is written. In small batches instead, for those writes wait behind each, on
// all owners at the same moment.
Task<Status> DotLogTrimmer::trim(ArcId arc, DotSet dots) {
  while (!dots.empty() && !stopping_ && arcs_.find(arc) != nullptr) {
    Result<DotSet> rest = co_await trim_batch(arc, std::move(dots), nullptr);
    if (!rest) co_return rest.error();
    dots = *std::move(rest);
  }
  co_return Status();
}

// Removes the rows of `expired` buckets, or without those, the rows that no watch needs. Returns
// the dots that are left to do.
Task<Result<DotSet>> DotLogTrimmer::trim_batch(ArcId arc, DotSet dots,
                                               const std::set<BucketHash>* expired) {
  Clock& clock = parts_.loop.clock();
  const std::optional<std::uint64_t> life = life_of_log(parts_.home.state(), arc);
  const std::size_t rows = rows_to_trim(clock.now() - keeping_since_);
  auto work = [&db = parts_.db, arc, dots, rows] { return read_rows_to_trim(db, arc, dots, rows); };
  auto looking = on_lane<RowsToTrim>(parts_.lane, std::move(work));
  Result<RowsToTrim> read = co_await std::move(looking);
  if (!read) co_return read.error();
  // The summary must not be written back into a log that has lost its rows.
  if (!life || life != life_of_log(parts_.home.state(), arc))
    co_return Error{ErrorCode::busy, "the dot log is being split or removed"};

  const DotSet done = dots.difference(read->found.rest);
  const TrimInput input{arc, done, read->found.rows, read->stored.summary, policy()};
  TrimStep step = expired != nullptr ? expire_rows(input, *expired)
                                     : release_rows(input, clock.now(), clock.wall());
  engine::Batch batch;
  for (const Dot& dot : step.removed) batch.remove(changes_table, change_key(arc, dot));
  replace_summary(batch, arc, read->stored, step.summary);
  if (!batch.empty()) {
    const Status removed = co_await commit_trim(parts_.db, std::move(batch));
    if (!removed) co_return removed.error();
    if (parts_.statistics != nullptr) parts_.statistics->dots_trimmed.add(step.removed.size());
    co_await sleep_until(clock, clock.now() + between_trims);
  }
  if (OwnedArc* const owned = arcs_.find(arc); owned != nullptr && expired == nullptr) {
    note_released(owned->ledger, done, read->found.rows);
    for (LogSegment& segment : step.retained) owned->ledger.retained.add(std::move(segment));
  }
  co_return std::move(read->found.rest);
}

const RetentionPolicy& DotLogTrimmer::policy() {
  if (auto view = parts_.metadata.view(); view != policy_view_) {
    policy_ = RetentionPolicy(*view, parts_.home.state().parts.map.loops);
    policy_view_ = std::move(view);
  }
  return policy_;
}

Task<Status> DotLogTrimmer::apply_retention() {
  const Instant now = parts_.loop.clock().now();
  next_retention_ = now + parts_.limits.log_interval;
  RetainedLogs logs;
  for (const auto& [arc, owned] : arcs_.all()) logs[arc] = &owned.ledger.retained;
  std::set<BucketHash> shed;
  if (const auto limits = parts_.metadata.log_limits())
    for (const auto& [log, limit] : limits->logs)
      if (log.node == parts_.self && limit.measured > limit.when_full) shed.insert(log.bucket);
  RetentionPlan plan = plan_retention(logs, policy(), parts_.limits.log_bytes, now, shed);
  history_ = std::move(plan.remaining);
  for (const auto& [bucket, until] : plan.short_until) short_until_[bucket] = until;
  std::erase_if(short_until_, [now](const auto& entry) { return entry.second <= now; });
  for (const auto& [bucket, until] : short_until_) history_[bucket].cut_short = true;
  history_short_ = !short_until_.empty();

  Status all;
  for (const RetentionPlan::Removal& removal : plan.removals) {
    Result<DotSet> rest = removal.dots;
    while (rest && !rest->empty() && !stopping_)
      rest = co_await trim_batch(removal.arc, *std::move(rest), &removal.buckets);
    if (!rest)
      all = rest.error();
    else if (OwnedArc* const owned = arcs_.find(removal.arc))
      owned->ledger.retained.remove(removal.dots, removal.buckets);
  }
  co_return all;
}

Task<Status> DotLogTrimmer::measure(ArcId arc, DotSet dots) {
  while (!dots.empty() && !stopping_) {
    auto work = [&db = parts_.db, arc, dots] { return logged_rows(db, arc, dots, rows_at_once); };
    auto looking = on_lane<LoggedRows>(parts_.lane, std::move(work));
    Result<LoggedRows> found = co_await std::move(looking);
    if (!found) co_return found.error();
    OwnedArc* const owned = arcs_.find(arc);
    if (owned == nullptr) break;
    ArcLedger& ledger = owned->ledger;
    ledger.log_rows += found->rows.size();
    for (const LoggedRow& row : found->rows) ledger.log_bytes += row.bytes;
    ledger.measured.add(dots.difference(found->rest));
    dots = std::move(found->rest);
  }
  co_return Status();
}

// Since when an owner lacks something is forgotten with the run that noticed it. If the owner stays
// away the log is all that tells.
Task<Status> DotLogTrimmer::date_log(ArcId arc) {
  const OwnedArc* const owned = arcs_.find(arc);
  if (owned == nullptr || owned->ledger.log_rows == 0 || owned->ledger.log_since != 0)
    co_return Status();
  const auto is_unheard = [&](NodeId node) {
    return unheard(node, owned->ledger, parts_.loop.peers());
  };
  if (std::ranges::none_of(owned->readers, is_unheard)) co_return Status();
  auto work = [&db = parts_.db, arc, dots = owned->ledger.measured] {
    return oldest_write(db, arc, dots, rows_dated);
  };
  auto looking = on_lane<WallTime>(parts_.lane, std::move(work));
  const Result<WallTime> found = co_await std::move(looking);
  if (!found) co_return found.error();
  if (OwnedArc* const after = arcs_.find(arc)) after->ledger.log_since = *found;
  co_return Status();
}

// The log is bounded, however long somebody is away: the largest are cut first, of what all who are
// there have. Who comes back streams those arcs. Watched buckets keep their rows.
Task<Status> DotLogTrimmer::cut_logs() {
  while (!stopping_) {
    std::uint64_t bytes = 0;
    ArcId largest;
    std::uint64_t largest_bytes = 0;
    for (const auto& [arc, owned] : arcs_.all()) {
      bytes += owned.ledger.log_bytes;
      if (owned.ledger.log_bytes <= largest_bytes) continue;
      largest = arc;
      largest_bytes = owned.ledger.log_bytes;
    }
    if (bytes <= parts_.limits.log_bytes || largest_bytes == 0) break;
    const ArcLedger& ledger = arcs_.find(largest)->ledger;
    if (ledger.measured.empty()) break;
    DotSet cut = held_by_present_owners(ledger, parts_.loop.clock().now());
    if (cut.empty()) cut = ledger.measured;
    const Status done = co_await trim(largest, std::move(cut));
    if (!done) co_return done;
  }
  co_return Status();
}

}  // namespace ouro::kv
