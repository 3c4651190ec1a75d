#include "strong/leader/index/index_builder.hpp"

#include "kv/model/storage_key.hpp"
#include "strong/leader/head_rows.hpp"
#include "strong/leader/index/row_keys.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/key_head.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t piece_keys_max = 1024;
/// The key that exceeds it is the last.
constexpr std::size_t piece_bytes_max = std::size_t{2} << 20;
/// The writers of a piece wait behind its hold, so it gives way if an earlier one is stuck.
constexpr Duration piece_hold_timeout = std::chrono::seconds(1);
constexpr Duration build_retry_pause = std::chrono::milliseconds(500);

/// The beginning of `keys` that has about piece_keys_max of them.
Result<KeyRange> first_piece(const Rows& rows, KeyRange keys) {
  std::size_t count = 0, bytes = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& stored) {
    const bool fits = count++ < piece_keys_max && bytes < piece_bytes_max;
    bytes += stored.size();
    if (fits) return ScanStep::next;
    keys.end = key.substr(1);
    return ScanStep::stop;
  };
  if (const Status scanned = scan_rows(HeadRows(rows), rows_of(keys), nullptr, visit); !scanned)
    return scanned.error();
  return keys;
}

}  // namespace

void IndexBuilder::tick() {
  if (term_.host.now() < resume_at_) return;
  only_marks_ = term_.indexes.in_phase(IndexPhase::building).empty();
  const std::set<std::uint64_t>& building =
      only_marks_ ? term_.indexes.unmarked() : term_.indexes.in_phase(IndexPhase::building);
  if (building.empty() || term_.journal.check_writable(true)) return;
  const auto next = building.upper_bound(index_ ? index_->spec.id : 0);
  const IndexStateRow& state =
      term_.indexes.all().at(next == building.end() ? *building.begin() : *next);
  index_ = state.index;
  resume_at_ = Instant::max();
  if (!only_marks_ && state.next.empty() && state.recovered_era != 0)
    return delete_old_rows(row_key(RowKind::index, index_->spec.id));
  find_piece(state.next);
}

// A forced recovery during a split can leave rows that fit no key. The pieces that follow restore
// all valid ones, also those that writes have added meanwhile.
void IndexBuilder::delete_old_rows(std::string start) {
  auto found = [this](Result<RowKeys> batch) {
    if (!batch || !is_building() || term_.ownership.gated() || term_.journal.check_writable(false))
      return pause();
    if (batch->keys.empty()) return find_piece({});
    RowChanges changes;
    for (const std::string& key : batch->keys) changes.push_back(delete_row(key));
    term_.journal.write(std::move(changes));
    // Writes can keep adding rows at the end, so an empty batch might never come.
    if (!batch->more) return find_piece({});
    term_.effects.pace(batch->bytes,
                       [this, next = batch->keys.back() + '\0'] { delete_old_rows(next); });
  };
  engine::Range range{std::move(start), kv::prefix_end(row_key(RowKind::index, index_->spec.id))};
  term_.effects.offload(
      [left = std::move(range)](const Rows& rows) { return read_row_keys(rows, left); },
      std::move(found));
}

void IndexBuilder::find_piece(const std::string& start) {
  term_.effects.offload([left = keys_of({index_->spec.key_prefix, start})](
                            const Rows& rows) { return first_piece(rows, left); },
                        [this](Result<KeyRange> keys) {
                          if (!keys || term_.ownership.gated()) return pause();
                          hold(*std::move(keys));
                        });
}

bool IndexBuilder::is_building() const {
  const IndexStateRow* const state = term_.indexes.find(index_->spec.id);
  return state != nullptr && state->index == index_ &&
         state->phase == (only_marks_ ? IndexPhase::ready : IndexPhase::building);
}

// A writer that is ahead of this hold may not know the index. Every later one does. For a
// unique index that also matters of readers, which would find the claims of these keys stale.
void IndexBuilder::hold(KeyRange keys) {
  Claims claims{.ranges = {{rows_of(keys), index_->is_unique() && !only_marks_}}};
  hold_ = term_.holds.acquire(std::move(claims), term_.host.now() + piece_hold_timeout,
                              [this, piece = std::move(keys)](bool held) {
                                if (held)
                                  return term_.journal.after_apply([this, piece] { read(piece); });
                                term_.holds.release(hold_);
                                pause();
                              });
}

void IndexBuilder::read(KeyRange keys) {
  term_.effects.offload([held = std::move(keys), index = index_,
                         place = std::pair(term_.layout, term_.ownership.filter())](
                            const Rows& rows) { return read_piece(rows, held, index, place); },
                        [this](Result<Piece> piece) { store(std::move(piece)); });
}

Result<IndexBuilder::Piece> IndexBuilder::read_piece(
    const Rows& rows, const KeyRange& keys, const SharedIndex& index,
    const std::pair<KeyLayout, OwnerFilter>& place) {
  Piece piece{.end = keys.end};
  const SharedIndexes indexes{index};
  const auto visit = [&](std::string_view row_name, const SharedBytes& stored) {
    const std::string_view key = row_name.substr(1);
    if (piece.bytes >= piece_bytes_max) {
      piece.end = key;
      return ScanStep::stop;
    }
    piece.bytes += key.size() + stored.size();
    if (!place.second.owns(key)) return ScanStep::next;
    const std::optional<KeyRow> row = decode_key_row(stored);
    if (!row) return ScanStep::corrupt;
    KeyEntries entries = entries_in(indexes, place.first, key, row->value.view());
    piece.bytes += entries.bytes() + entries.claims.size() * key.size();
    if (entries.unclaimable) piece.unclaimable = key;
    std::ranges::move(entries.rows, std::back_inserter(piece.rows));
    std::ranges::move(entries.markers, std::back_inserter(piece.markers));
    for (std::string& claim : entries.claims)
      piece.claims.push_back({std::move(claim), std::string(key)});
    return ScanStep::next;
  };
  if (const Status scanned = scan_rows(rows, rows_of(keys), nullptr, visit); !scanned)
    return scanned.error();
  return piece;
}

void IndexBuilder::store(Result<Piece> piece) {
  term_.holds.release(hold_);  // its waiters run only after this has returned
  if (!piece || !is_building()) return pause();
  if (!piece->markers.empty() && (only_marks_ || term_.indexes.all().at(index_->spec.id).marked))
    term_.journal.write(std::exchange(piece->markers, {}));
  if (only_marks_) return advance(*piece, {});
  if (!piece->unclaimable.empty()) return advance(*piece, {piece->unclaimable});
  if (!piece->rows.empty()) term_.journal.write(std::exchange(piece->rows, {}));
  std::vector<ClaimTask> tasks = std::exchange(piece->claims, {});
  claims_.run(std::move(tasks), [this, stored = *std::move(piece)](Outcome<Duplicates> found) {
    if (!found || !is_building()) return pause();
    advance(stored, std::move(found->keys));
  });
}

void IndexBuilder::advance(const Piece& piece, std::vector<std::string> duplicates) {
  IndexStateRow state = term_.indexes.all().at(index_->spec.id);
  const bool last = piece.end == keys_of({index_->spec.key_prefix}).end;
  if (only_marks_)
    state.marked = last;
  else if (last)
    state.phase = IndexPhase::built;
  if (!duplicates.empty()) state.phase = IndexPhase::failed;
  state.next = last || !duplicates.empty() ? std::string() : piece.end;
  state.duplicates = std::move(duplicates);
  term_.journal.write({term_.indexes.set(std::move(state))});
  const auto resume = [this] {
    resume_at_ = {};
    tick();
  };
  if (piece.bytes == 0) return term_.effects.defer(resume);
  term_.effects.pace(piece.bytes, resume);
}

void IndexBuilder::pause() { resume_at_ = term_.host.now() + build_retry_pause; }

}  // namespace ouro::strong
