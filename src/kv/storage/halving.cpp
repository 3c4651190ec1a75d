#include "kv/storage/halving.hpp"

#include "kv/flow/committed.hpp"
#include "kv/storage/journal_rows.hpp"
#include "kv/storage/summary_rows.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr std::size_t rows_max = 2048;
constexpr unsigned any_bits = 32;
constexpr std::size_t batch_bytes = std::size_t{1} << 20;

/// A dot is in the logs of both halves: one names its key, the other says that it needs none.
Status add_change(engine::Batch& batch, std::string_view row, std::string_view data_key) {
  const Result<ChangeKey> change = parse_change_key(row);
  if (!change) return change.error();
  std::optional<ArcId> of;
  if (!data_key.empty()) {
    const Result<DataKey> key = parse_data_key(data_key);
    if (!key) return key.error();
    of = half_of(change->arc, key->token);
  }
  for (const ring::Arc which : {0, 1}) {
    const ArcId half = change->arc.half(which);
    batch.put(changes_table, change_key(half, change->dot),
              of == half ? data_key : std::string_view());
  }
  batch.remove(changes_table, row);
  return {};
}

void split_summary(engine::Batch& batch, ArcId whole, std::string_view row,
                   std::string_view summary) {
  for (const ring::Arc which : {0, 1}) add_summary(batch, whole.half(which), summary);
  batch.remove(changes_table, row);
}

Status add_mark(engine::Batch& batch, ArcId whole, std::string_view row) {
  const Result<std::string_view> marked = parse_rest_key(row);
  if (!marked) return marked.error();
  const Result<DataKey> key = parse_data_key(*marked);
  if (!key) return key.error();
  batch.put(clocks_table, rest_key(half_of(whole, key->token), *marked), std::string_view());
  batch.remove(clocks_table, row);
  return {};
}

using RowsOfArcs = std::map<ArcId, ArcRows>;

/// Calls visit(ArcId, value) for the rows of one kind that belong to arcs of fewer than 2^bits.
template <class Parse, class Visit>
Status for_each_coarse(engine::Db& db, const std::string& prefix, unsigned bits, Parse parse,
                       Visit visit) {
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ArcId> arc = parse(rows->key());
    if (!arc) return arc.error();
    if (arc->bits >= bits) continue;
    if (const Status visited = visit(*arc, rows->value()); !visited) return visited;
  }
  return rows->status();
}

/// Some of the arcs that are stored whole and must be cut; none, if all is well.
Result<RowsOfArcs> coarse_arcs(engine::Db& db, unsigned bits) {
  RowsOfArcs arcs;
  const auto add_clock = [&](ArcId arc, std::string_view value) -> Status {
    Result<DotSet> clock = decode_clock(value, &arcs[arc].parted);
    if (!clock) return clock.error();
    arcs[arc].clock = std::move(*clock);
    return {};
  };
  const auto add_stream = [&](ArcId arc, std::string_view value) -> Status {
    Result<Passed> passed = Passed::decode(value);
    if (!passed) return passed.error();
    arcs[arc].passed = std::move(*passed);
    return {};
  };
  const auto add_drop = [&](ArcId arc, std::string_view) -> Status {
    arcs[arc].dropping = true;
    return {};
  };
  Status read = for_each_coarse(db, clock_prefix(), bits, parse_clock_key, add_clock);
  if (read) read = for_each_coarse(db, stream_prefix(), bits, parse_stream_key, add_stream);
  if (read) read = for_each_coarse(db, drop_prefix(), bits, parse_drop_key, add_drop);
  if (!read) return read.error();
  return arcs;
}

/// The arcs whose logs are still to be given to their halves, by the bits of their ring.
using MarkedArcs = std::map<unsigned, std::vector<ArcId>>;

Result<MarkedArcs> marked_arcs(engine::Db& db) {
  MarkedArcs found;
  const auto add = [&](ArcId arc, std::string_view) -> Status {
    found[arc.bits].push_back(arc);
    return {};
  };
  const Status read = for_each_coarse(db, halved_prefix(), any_bits, parse_halved_key, add);
  if (!read) return read.error();
  return found;
}

/// Cuts all arcs that are stored too coarse once; none, if there are none.
Result<std::vector<engine::Batch>> next_cuts(engine::Db& db, unsigned bits) {
  const Result<RowsOfArcs> arcs = coarse_arcs(db, bits);
  if (!arcs) return arcs.error();
  std::vector<engine::Batch> batches;
  for (const auto& [whole, rows] : *arcs) {
    if (batches.empty() || batches.back().size() > batch_bytes) batches.emplace_back();
    cut_in_two(batches.back(), whole, rows);
  }
  return batches;
}

/// How fine the arcs are that have been cut already: a crash may have come in between.
Result<unsigned> finest(engine::Db& db, unsigned bits) {
  const auto note = [&bits](ArcId arc, std::string_view) -> Status {
    bits = std::max<unsigned>(bits, arc.bits);
    return {};
  };
  Status read = for_each_coarse(db, clock_prefix(), any_bits, parse_clock_key, note);
  if (read) read = for_each_coarse(db, stream_prefix(), any_bits, parse_stream_key, note);
  if (read) read = for_each_coarse(db, drop_prefix(), any_bits, parse_drop_key, note);
  if (!read) return read.error();
  return bits;
}

}  // namespace

ArcId half_of(ArcId whole, ring::Token token) {
  return whole.half(ring::arc_of(token, 2 * whole.arc_count()) & 1);
}

void cut_in_two(engine::Batch& batch, ArcId whole, const ArcRows& rows) {
  if (rows.empty()) return;
  // A stream that was under way begins anew in each half; what it brought stays known.
  Passed passed = rows.passed;
  passed.restart();
  for (const ring::Arc which : {0, 1}) {
    const ArcId half = whole.half(which);
    if (rows.clock)
      batch.put(clocks_table, clock_key(half), encode_clock(*rows.clock, rows.parted));
    if (!passed.empty()) batch.put(clocks_table, stream_key(half), passed.encode());
    if (rows.dropping) batch.put(clocks_table, drop_key(half), std::string_view());
  }
  batch.remove(clocks_table, clock_key(whole));
  batch.remove(clocks_table, stream_key(whole));
  batch.remove(clocks_table, drop_key(whole));
  batch.put(clocks_table, halved_key(whole), std::string_view());
}

namespace {

/// A position in the dot logs of a list of arcs.
struct LogCursor {
  std::size_t arc = 0;  ///< An index into the list.
  std::string row;      ///< Empty: the start of that arc's log.
};

/// A part of what is left once arcs were cut in two.
struct LogPiece {
  engine::Batch batch;  ///< To be committed; an arc's last one takes away its mark as well.
  std::size_t rows = 0;
  LogCursor next;
};

/// Adds rows of `whole`, the arc at `piece.next`, until the piece is full, and advances the cursor.
Status add_log(engine::Db& db, ArcId whole, LogPiece& piece) {
  const std::string log = change_prefix(whole);
  const std::string from = piece.next.row.empty() ? log : piece.next.row;
  const auto changes = db.scan(changes_table, {from, prefix_end(log)});
  for (changes->seek_to_first(); changes->valid(); changes->next(), ++piece.rows) {
    if (piece.rows == rows_max) {
      piece.next.row = changes->key();
      return {};
    }
    if (changes->key().starts_with(summary_key(whole)))
      split_summary(piece.batch, whole, changes->key(), changes->value());
    else if (const Status added = add_change(piece.batch, changes->key(), changes->value()); !added)
      return added.error();
  }
  if (const Status status = changes->status(); !status) return status.error();

  const std::string rests = rest_prefix(whole);
  const auto marks = db.scan(clocks_table, {rests, prefix_end(rests)});
  for (marks->seek_to_first(); marks->valid(); marks->next(), ++piece.rows)
    if (const Status added = add_mark(piece.batch, whole, marks->key()); !added)
      return added.error();
  if (const Status status = marks->status(); !status) return status.error();
  piece.batch.remove(clocks_table, halved_key(whole));
  ++piece.rows;
  piece.next = {piece.next.arc + 1, {}};
  return {};
}

/// Blocking, of bounded work.
Result<LogPiece> next_piece(engine::Db& db, const std::vector<ArcId>& wholes, LogCursor from) {
  LogPiece piece;
  piece.next = std::move(from);
  while (piece.next.arc < wholes.size() && piece.rows < rows_max)
    if (const Status added = add_log(db, wholes[piece.next.arc], piece); !added)
      return added.error();
  return piece;
}

}  // namespace

Task<Status> move_logs(engine::Db& db, Lane& lane, std::vector<ArcId> wholes) {
  const auto arcs = std::make_shared<const std::vector<ArcId>>(std::move(wholes));
  LogCursor from;
  while (from.arc < arcs->size()) {
    auto work = [&db, arcs, from] { return next_piece(db, *arcs, from); };
    auto looking = on_lane<LogPiece>(lane, std::move(work));
    Result<LogPiece> piece = co_await std::move(looking);
    if (!piece) co_return piece.error();
    const Status moved = co_await committed(db, std::move(piece->batch), engine::Durability::disk);
    if (!moved) co_return moved;
    from = std::move(piece->next);
  }
  co_return Status();
}

Task<Result<unsigned>> cut_stored_arcs(engine::Db& db, Lane& lane, unsigned bits) {
  // A node with a full disk must start. Without these entries, other owners stream the arcs.
  static_cast<void>(co_await recover_journals(db, lane));
  auto measure = [&db, bits] { return finest(db, bits); };
  auto measuring = on_lane<unsigned>(lane, std::move(measure));
  const Result<unsigned> found = co_await std::move(measuring);
  if (!found) co_return found.error();
  bits = *found;
  while (true) {
    auto work = [&db, bits] { return next_cuts(db, bits); };
    auto looking = on_lane<std::vector<engine::Batch>>(lane, std::move(work));
    Result<std::vector<engine::Batch>> cuts = co_await std::move(looking);
    if (!cuts) co_return cuts.error();
    if (cuts->empty()) break;
    for (engine::Batch& batch : *cuts) {
      const Status cut = co_await committed(db, std::move(batch), engine::Durability::disk);
      if (!cut) co_return cut.error();
    }
  }
  auto list = [&db] { return marked_arcs(db); };
  auto listing = on_lane<MarkedArcs>(lane, std::move(list));
  const Result<MarkedArcs> marked = co_await std::move(listing);
  if (!marked) co_return marked.error();
  // The coarsest first: their halves may have to pass the rows on.
  for (const auto& of_ring : *marked) {
    const Status moved = co_await move_logs(db, lane, of_ring.second);
    if (!moved) co_return moved.error();
  }
  co_return bits;
}

}  // namespace ouro::kv
