#include "kv/replica/dot_journal.hpp"

#include "base/check.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

/// Client writes wait behind each batch, so batches stay small.
constexpr std::uint64_t rows_retired_at_once = 256;

}  // namespace

void DotJournal::write(engine::Batch& batch, const HomeState::Changes& changes) {
  follow_view();
  std::size_t size = 0;
  for (const HomeState::Changed& change : changes.all())
    size += journal_entry_size_max(change.key->first, change.draft.learned.size());
  const bool fits = size <= row_bytes_max && bytes_ + size <= bytes_max;
  row_.clear();
  for (const HomeState::Changed& change : changes.all()) {
    if (fits && journals(change)) {
      append_journal_entry(row_, change.arc, change.key->first, change.draft.learned);
      continue;
    }
    for (const Dot& dot : change.draft.learned)
      batch.put(changes_table, change_key(change.arc, dot), change.key->first);
  }
  if (row_.empty()) return;
  if (next_ == 0) put_journal_head(batch, position(0), parts_.map);
  batch.put(changes_table, journal_key(position(next_)), row_);
}

void DotJournal::queued(const HomeState::Changes& changes) {
  if (row_.empty()) return;
  if (segments_.empty() || segments_.back().closed) segments_.emplace_back();
  Segment& segment = segments_.back();
  segment.end = ++next_;
  segment.bytes += row_.size();
  bytes_ += row_.size();
  for (const HomeState::Changed& change : changes.all()) {
    if (!journals(change)) continue;
    DotSet& dots = segment.dots[change.arc];
    for (const Dot& dot : change.draft.learned) dots.add(dot);
  }
}

// Watches read the log by arc all the time and keep it for minutes, so their rows are indexed.
void DotJournal::follow_view() {
  if (parts_.metadata == nullptr) return;
  std::shared_ptr<const cluster::View> view = parts_.metadata->view();
  if (view == view_) return;
  view_ = std::move(view);
  families_ = view_->families();
  has_watches_ =
      std::erase_if(families_, [this](unsigned family) { return view_->watches(family); }) > 0;
}

bool DotJournal::journals(const HomeState::Changed& change) const {
  return !change.draft.learned.empty() &&
         std::ranges::find(families_, change.arc.n) != families_.end();
}

JournalPosition DotJournal::position(std::uint64_t number) const {
  return {parts_.loop, parts_.self.boot, number};
}

DotSet DotJournal::held(ArcId arc) const {
  DotSet dots;
  for (const Segment& segment : segments_)
    if (const auto at = segment.dots.find(arc); at != segment.dots.end()) dots.add(at->second);
  return dots;
}

void DotJournal::forget(ArcId arc) {
  for (Segment& segment : segments_) segment.dots.erase(arc);
}

Task<Status> DotJournal::retire(Lane& lane, Duration age, Obsolete obsolete) {
  if (std::exchange(retiring_, true))
    co_return Error{ErrorCode::busy, "the dot journal is being trimmed: try again"};
  const Instant now = parts_.clock.now();
  if (!segments_.empty() && !segments_.back().closed) segments_.back().closed = now;
  Status status;
  while (status && !segments_.empty()) {
    // Only this coroutine removes segments, and appending one keeps the reference valid.
    Segment& oldest = segments_.front();
    if (!oldest.closed) break;
    const Instant due = *oldest.closed + age;
    if (obsolete) discard_obsolete(oldest, obsolete);
    if (!oldest.dots.empty() && now < due) break;
    while (status && first_ < oldest.end) status = co_await retire_piece(lane, oldest);
    if (!status) break;
    check(first_ == oldest.end && bytes_ >= oldest.bytes);
    bytes_ -= oldest.bytes;
    segments_.pop_front();
  }
  retiring_ = false;
  co_return status;
}

Task<Status> DotJournal::index_all(Lane& lane) { return retire(lane, Duration(), Obsolete()); }

void DotJournal::discard_obsolete(Segment& segment, const Obsolete& obsolete) const {
  for (auto& [arc, dots] : segment.dots) {
    const DotSet discarded = obsolete(arc, dots);
    if (parts_.statistics != nullptr) parts_.statistics->dots_trimmed.add(discarded.dot_count());
    dots.subtract(discarded);
  }
  std::erase_if(segment.dots, [](const auto& entry) { return entry.second.empty(); });
}

// One batch replaces rows with the per-dot rows of their entries, so a crash loses none.
Task<Status> DotJournal::retire_piece(Lane& lane, const Segment& segment) {
  std::uint64_t end = std::min(segment.end, first_ + rows_retired_at_once);
  engine::Batch batch;
  if (!segment.dots.empty()) {
    // The engine applies batches in order: after this one, the rows are visible.
    engine::Batch barrier;
    Status visible = co_await committed(parts_.db, std::move(barrier), engine::Durability::memory);
    if (!visible) co_return visible;
    const engine::Range rows{journal_key(position(first_)), journal_key(position(end))};
    auto work = [&db = parts_.db, rows] { return read_journal_piece(db, rows); };
    auto reading = on_lane<JournalPiece>(lane, std::move(work));
    const Result<JournalPiece> piece = co_await std::move(reading);
    // Corrupt rows are deleted unread; an owner that lacks their writes streams the arc.
    if (!piece && piece.error().code != ErrorCode::corruption) co_return piece.error();
    if (piece && !piece->row_keys.empty()) {
      while (journal_key(position(end - 1)) > piece->row_keys.back()) --end;
      for (const auto& [change, data_key] : piece->entries) {
        const auto wanted = segment.dots.find(change.arc);
        if (wanted != segment.dots.end() && wanted->second.contains(change.dot))
          batch.put(changes_table, change_key(change.arc, change.dot), data_key);
      }
    }
  }
  for (std::uint64_t number = first_; number < end; ++number)
    batch.remove(changes_table, journal_key(position(number)));
  put_journal_head(batch, position(end), parts_.map);
  Status retired = co_await committed(parts_.db, std::move(batch), engine::Durability::memory);
  if (retired) first_ = end;
  co_return retired;
}

}  // namespace ouro::kv
