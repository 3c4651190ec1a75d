#include "kv/storage/journal_rows.hpp"

#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <limits>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// No arc has this first byte: it would stand for 2^31 arcs.
constexpr char journal_row_tag = '\xff';
constexpr char journal_head_tag = 'j';
constexpr std::size_t journal_piece_dots = 1024;
constexpr std::size_t journal_piece_rows = 256;

std::string journal_prefix(std::size_t loop) {
  std::string key(1, journal_row_tag);
  put_big32(key, static_cast<std::uint32_t>(loop));
  return key;
}

engine::Range journal_heads() {
  const std::string prefix(1, journal_head_tag);
  return {prefix, prefix_end(prefix)};
}

/// Calls visit(ArcId, Dot, data key) for each dot of a row, up to the first malformed entry.
template <class Visit>
void visit_journal_row(std::string_view row, Visit visit) {
  Reader reader(row);
  while (!reader.rest().empty()) {
    const auto kind = reader.fixed<std::uint8_t>();
    const std::optional<ArcId> arc = arc_id(kind, reader.fixed<std::uint32_t>());
    const std::string_view data_key = reader.sized();
    for (std::uint64_t count = reader.varint(); count > 0; --count) {
      Dot dot;
      dot.actor.node = NodeId(reader.fixed<std::uint32_t>());
      dot.actor.boot = reader.fixed<Boot>();
      dot.counter = reader.varint();
      if (!reader.ok() || !arc || !well_formed(dot)) return;
      visit(*arc, dot, data_key);
    }
    if (!reader.ok()) return;
  }
}

/// The rows that a head refers to, if they can hold entries of `arc`.
std::optional<engine::Range> journal_range(std::string_view key, std::string_view head, ArcId arc) {
  Reader name(key.substr(1));
  Reader reader(head);
  JournalPosition first;
  first.loop = name.big32();
  first.boot = reader.fixed<Boot>();
  first.number = reader.varint();
  HomeMap map;
  map.loops = reader.varint();
  map.bits = reader.fixed<std::uint8_t>();
  if (!name.finished() || !reader.finished() ||
      map.bits >= std::numeric_limits<ring::Arc>::digits || map.loop_of(arc) != first.loop)
    return std::nullopt;
  return engine::Range{journal_key(first), prefix_end(journal_prefix(first.loop))};
}

Status unless_corrupt(const Status& status) {
  return status || status.error().code == ErrorCode::corruption ? Status() : status;
}

/// False for an arc that was removed from this node: nothing would ever trim its rows.
Result<bool> has_dot_log(engine::Db& db, ArcId arc) {
  for (const std::string& key : {clock_key(arc), halved_key(arc)}) {
    const auto row = db.get(clocks_table, key);
    if (!row) return row.error();
    if (*row) return true;
  }
  return false;
}

struct RecoveredPiece {
  engine::Batch batch;
  std::string next;  ///< Where the rows continue; empty after the last piece.
};

Result<RecoveredPiece> recover_journal_piece(engine::Db& db, const std::string& from) {
  const Result<JournalPiece> piece = read_journal_piece(db, {from, {}});
  if (!piece) return piece.error();
  RecoveredPiece recovered;
  for (const auto& [change, data_key] : piece->entries) {
    const Result<bool> wanted = has_dot_log(db, change.arc);
    if (!wanted) return wanted.error();
    if (*wanted) recovered.batch.put(changes_table, change_key(change.arc, change.dot), data_key);
  }
  for (const std::string& key : piece->row_keys) recovered.batch.remove(changes_table, key);
  if (!piece->row_keys.empty()) {
    recovered.next = piece->row_keys.back() + '\0';
    return recovered;
  }
  const auto heads = db.scan(clocks_table, journal_heads());
  for (heads->seek_to_first(); heads->valid(); heads->next())
    recovered.batch.remove(clocks_table, heads->key());
  if (const Status status = heads->status(); !status) return status.error();
  return recovered;
}

}  // namespace

std::string journal_key(const JournalPosition& position) {
  std::string key = journal_prefix(position.loop);
  put_big32(key, position.boot);
  put_big64(key, position.number);
  return key;
}

std::size_t journal_entry_size_max(std::string_view data_key, std::size_t dot_count) {
  return 5 + 2 * varint_size_max + data_key.size() + dot_count * (8 + varint_size_max);
}

void append_journal_entry(std::string& row, ArcId arc, std::string_view data_key,
                          std::span<const Dot> dots) {
  Writer writer(row, journal_entry_size_max(data_key, dots.size()));
  writer.fixed(arc_kind(arc));
  writer.fixed(arc_number(arc));
  writer.sized(data_key);
  writer.varint(dots.size());
  for (const Dot& dot : dots) {
    writer.fixed<std::uint32_t>(to_integer(dot.actor.node));
    writer.fixed(dot.actor.boot);
    writer.varint(dot.counter);
  }
}

void put_journal_head(engine::Batch& batch, const JournalPosition& first, const HomeMap& map) {
  std::string key(1, journal_head_tag);
  put_big32(key, static_cast<std::uint32_t>(first.loop));
  std::string head;
  put_fixed(head, first.boot);
  put_varint(head, first.number);
  put_varint(head, map.loops);
  put_fixed(head, static_cast<std::uint8_t>(map.bits));
  batch.put(clocks_table, key, head);
}

Result<std::map<Dot, std::string>> read_journal(engine::Db& db, const engine::Snapshot& snapshot,
                                                ArcId arc) {
  engine::ReadOptions options;
  options.snapshot = &snapshot;
  std::map<Dot, std::string> entries;
  const auto collect = [&](ArcId of, const Dot& dot, std::string_view data_key) {
    if (of == arc) entries.emplace(dot, data_key);
  };
  const auto heads = db.scan(clocks_table, journal_heads(), options);
  for (heads->seek_to_first(); heads->valid(); heads->next()) {
    const std::optional<engine::Range> range = journal_range(heads->key(), heads->value(), arc);
    if (!range) continue;
    const auto rows = db.scan(changes_table, *range, options);
    for (rows->seek_to_first(); rows->valid(); rows->next())
      visit_journal_row(rows->value(), collect);
    if (const Status status = unless_corrupt(rows->status()); !status) return status.error();
  }
  if (const Status status = unless_corrupt(heads->status()); !status) return status.error();
  return entries;
}

Result<JournalPiece> read_journal_piece(engine::Db& db, const engine::Range& range) {
  JournalPiece piece;
  const auto collect = [&](ArcId arc, const Dot& dot, std::string_view data_key) {
    piece.entries.push_back({{arc, dot}, std::string(data_key)});
  };
  const auto rows = db.scan(changes_table, range);
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (piece.entries.size() >= journal_piece_dots || piece.row_keys.size() == journal_piece_rows)
      return piece;
    piece.row_keys.emplace_back(rows->key());
    visit_journal_row(rows->value(), collect);
  }
  if (const Status status = rows->status(); !status) return status.error();
  return piece;
}

Task<Status> recover_journals(engine::Db& db, Lane& lane) {
  std::string from(1, journal_row_tag);
  while (!from.empty()) {
    auto work = [&db, from] { return recover_journal_piece(db, from); };
    auto reading = on_lane<RecoveredPiece>(lane, std::move(work));
    Result<RecoveredPiece> piece = co_await std::move(reading);
    if (!piece) co_return piece.error();
    from = std::move(piece->next);
    if (piece->batch.empty()) continue;
    Status written = co_await committed(db, std::move(piece->batch), engine::Durability::memory);
    if (!written) co_return written;
  }
  co_return Status();
}

}  // namespace ouro::kv
