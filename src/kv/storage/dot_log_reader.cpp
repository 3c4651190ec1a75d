#include "kv/storage/dot_log_reader.hpp"

#include "kv/storage/journal_rows.hpp"
#include "kv/storage/tables.hpp"

#include <cstdint>
#include <limits>
#include <utility>

namespace ouro::kv {

DotLogReader::DotLogReader(engine::Db& db, ArcId arc,
                           std::shared_ptr<const engine::Snapshot> snapshot)
    : db_(db), arc_(arc), snapshot_(snapshot ? std::move(snapshot) : db.snapshot()) {}

Status DotLogReader::read(const Interval& interval, const Visitor& visit) {
  return read_range({interval.first_actor(), interval.first}, {interval.actor, interval.last + 1},
                    visit);
}

Status DotLogReader::read_all(const Visitor& visit) {
  constexpr std::uint32_t highest = std::numeric_limits<std::uint32_t>::max();
  return read_range({{NodeId(1), 0}, 0}, {{NodeId(highest), highest}, counter_max + 1}, visit);
}

// `end` is excluded. The journal fills the gaps between the rows.
Status DotLogReader::read_range(Dot first, Dot end, const Visitor& visit) {
  engine::ReadOptions options;
  options.snapshot = snapshot_.get();
  const auto rows =
      db_.scan(changes_table, {change_key(arc_, first), change_key(arc_, end)}, options);
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ChangeKey> change = parse_change_key(rows->key());
    if (!change) return change.error();
    const Result<bool> more = read_journaled(first, change->dot, visit);
    if (!more) return more.error();
    if (!*more || !visit(change->dot, rows->value())) return {};
    first = {change->dot.actor, change->dot.counter + 1};
  }
  if (Status status = rows->status(); !status) return status;
  const Result<bool> more = read_journaled(first, end, visit);
  return more ? Status() : more.error();
}

// Returns false if the visitor stopped.
Result<bool> DotLogReader::read_journaled(Dot first, Dot end, const Visitor& visit) {
  if (first == end) return true;
  if (!journaled_) {
    auto entries = read_journal(db_, *snapshot_, arc_);
    if (!entries) return entries.error();
    journaled_ = std::move(*entries);
  }
  for (auto at = journaled_->lower_bound(first); at != journaled_->end() && at->first < end; ++at)
    if (!visit(at->first, at->second)) return false;
  return true;
}

}  // namespace ouro::kv
