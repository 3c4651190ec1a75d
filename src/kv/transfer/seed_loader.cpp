#include "kv/transfer/seed_loader.hpp"

#include "engine/wal/wal_batch.hpp"
#include "kv/model/archived_request.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <cstdint>

namespace ouro::kv {
namespace {

constexpr std::size_t waiting_row_bytes_max = std::size_t{4} << 20;
/// Clients' writes queue behind each batch.
constexpr std::size_t row_batch_bytes = std::size_t{48} << 10;

/// Objects arrive in token order, in which their rows would miss the CPU's cache at each step
/// through the memtable's skip list.
Status sort_puts(std::vector<engine::Batch>& batches) {
  engine::LogFrame frame;
  std::string encoded;
  for (const engine::Batch& batch : std::exchange(batches, {})) {
    frame.count += static_cast<std::uint32_t>(batch.count());
    batch.encode(encoded, {});
  }
  frame.payload = encoded;
  std::vector<engine::LoggedChange> rows(frame.count);
  engine::ChangeReader reader(frame, names_table + 1);
  for (engine::LoggedChange& row : rows)
    if (!reader.next(row) || row.kind != engine::EntryKind::put)
      return Error{ErrorCode::invalid_argument, "an object of the seed has an invalid index row"};
  std::ranges::sort(rows, {}, &engine::LoggedChange::key);
  for (const engine::LoggedChange& row : rows) {
    if (batches.empty() || batches.back().size() >= row_batch_bytes) batches.emplace_back();
    batches.back().put(row.table, row.key, row.value);
  }
  return {};
}

}  // namespace

SeedLoader::SeedLoader(engine::Db& db, ArcId arc, DotSet clock,
                       std::shared_ptr<const IndexSet> indexes)
    : arc_(arc), clock_(std::move(clock)), indexes_(std::move(indexes)), load_(db, data_table) {}

Result<LoadedPart> SeedLoader::take(const Chunk& chunk, std::size_t first) {
  LoadedPart part;
  for (std::size_t offset = 0; part.next < chunk.entries.size() && !is_due(); ++part.next) {
    const ChunkEntry& entry = chunk.entries[part.next];
    if (part.next >= first)
      if (Status added = add(entry.data_key, chunk.records.part(offset, entry.size), part); !added)
        return added.error();
    offset += entry.size;
  }
  if (!is_due() && !chunk.end.empty()) return part;
  if (Status sorted = sort_puts(rows_); !sorted) return sorted.error();
  if (Status installed = load_.install(); !installed) return installed.error();
  part.rows = std::exchange(rows_, {});
  places_.clear();
  row_bytes_ = 0;
  return part;
}

bool SeedLoader::is_due() const { return load_.is_due() || row_bytes_ >= waiting_row_bytes_max; }

Status SeedLoader::add(const std::string& key, const SharedBytes& record, LoadedPart& part) {
  const Result<Object> object = decode_record(record);
  if (!object) return object.error();
  for (const Sibling& value : object->live) {
    // R2. Only a source that has discarded its clock has such values.
    if (!clock_.contains(value.dot))
      return Error{ErrorCode::busy, "the source has a value that its clock lacks"};
    part.newest = std::max(part.newest, value.stamp);
  }
  part.has_rests = part.has_rests || !object->rest.empty();
  if (has_record_gap({}, object->live)) part.record_gaps.push_back(key);
  derive_rows(key, *object);
  return load_.add(key, record.view());
}

void SeedLoader::derive_rows(const std::string& key, const Object& object) {
  if (rows_.empty() || rows_.back().size() >= row_batch_bytes) rows_.emplace_back();
  engine::Batch& batch = rows_.back();
  const std::size_t before = batch.size();
  put_name(batch, key, Object(), object);
  if (indexes_) indexes_->changes(key, {}, object.live).write_to(batch);
  if (!object.rest.empty()) batch.put(clocks_table, rest_key(arc_, key), std::string_view());
  if (const std::string place = place_row(key); !place.empty() && places_.insert(place).second)
    batch.put(clocks_table, place, std::string_view());
  row_bytes_ += batch.size() - before;
}

}  // namespace ouro::kv
