#include "kv/transfer/archive_chunk.hpp"

#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

namespace ouro::kv {
namespace {

engine::Range archive_range(ArcId arc) {
  const auto start_of = [count = arc.arc_count()](ring::Arc number) {
    if (number == count) return prefix_end(std::string(archive_prefix));
    return encode_archive_key({static_cast<std::uint16_t>(number * (ring::arc_count_max / count))});
  };
  return {start_of(arc.arc), start_of(arc.arc + 1)};
}

}  // namespace

Result<Chunk> read_archive_chunk(const ArcSnapshot& at, const std::string& start,
                                 const ScanLimits& limits) {
  engine::Range range = archive_range(at.arc);
  range.start = std::max(range.start, start);
  engine::ReadOptions options;
  options.snapshot = at.snapshot.get();
  const auto rows = at.db->scan(clocks_table, range, options);
  Chunk chunk;
  std::string records;
  std::size_t bytes = 0;
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    if (bytes >= limits.bytes || chunk.entries.size() >= limits.keys) {
      chunk.end = rows->key();
      break;
    }
    const std::string_view value = rows->value();
    bytes += rows->key().size() + value.size();
    const Result<ArchiveRow> row = decode_archive_row(rows->key(), value);
    if (!row) return row.error();
    if (family_of(*at.view, DataKey{0, row->bucket, row->generation, {}}) != at.arc.n) continue;
    chunk.entries.push_back({std::string(rows->key()), {}, value.size()});
    records += value;
  }
  if (const Status status = rows->status(); !status) return status.error();
  chunk.records = SharedBytes(std::move(records));
  return chunk;
}

Result<std::vector<ArchiveRow>> archive_rows_of(const Chunk& chunk, ArcId arc,
                                                const std::string& start) {
  if (!chunk.end.empty() && chunk.end <= start)
    return Error{ErrorCode::corruption, "a chunk of the archive moves backwards"};
  const engine::Range range = archive_range(arc);
  std::vector<ArchiveRow> rows;
  std::string_view records = chunk.records.view();
  for (const ChunkEntry& entry : chunk.entries) {
    if (entry.data_key < range.start || entry.data_key >= range.end)
      return Error{ErrorCode::corruption, "a chunk of the archive has a row of another arc"};
    const Result<ArchiveRow> row =
        decode_archive_row(entry.data_key, records.substr(0, entry.size));
    if (!row) return row.error();
    rows.push_back(*row);
    records.remove_prefix(entry.size);
  }
  return rows;
}

}  // namespace ouro::kv
