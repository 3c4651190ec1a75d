#include "kv/storage/request_archive.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"

#include <string>
#include <utility>

namespace ouro::kv {
namespace {

constexpr const char* archive_prefix = "q";

std::string archive_row_key(std::uint32_t time, std::uint64_t id) {
  std::string key = archive_prefix;
  put_big32(key, time);
  put_big64(key, id);
  return key;
}

}  // namespace

Status RequestArchive::load(engine::Db& db, std::size_t capacity_bytes) {
  const std::lock_guard lock(mutex_);
  capacity_ = capacity_bytes / record_bytes;
  const auto rows = db.scan(clocks_table, {archive_prefix, prefix_end(archive_prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ArchivedRequest> record = decode_archived(rows->value());
    if (!record) return record.error();
    Reader key(rows->key().substr(1));
    const std::uint32_t time = key.big32();
    const std::uint64_t id = key.big64();
    if (!key.finished() || time != record->time)
      return Error{ErrorCode::corruption, "table clocks: an archived record has a malformed key"};
    insert({id, *record});
  }
  return rows->status();
}

void RequestArchive::insert(const Row& row) {
  latest_[row.id] = &(row.record.opaque ? opaque_ : sessions_).emplace_back(row);
  ++size_;
}

void RequestArchive::drop_oldest(Queue& queue, engine::Batch& batch) {
  const Row& row = queue.front();
  batch.remove(clocks_table, archive_row_key(row.record.time, row.id));
  if (const auto found = latest_.find(row.id); found != latest_.end() && found->second == &row)
    latest_.erase(found);
  queue.pop_front();
  --size_;
}

// If the engine rejects the batch, the key still has the records and evicts them again. The rows
// that the batch would have removed stay until after the next load().
void RequestArchive::add(std::string_view data_key, std::span<const ArchivedRequest> evicted,
                         const Retention& retention, engine::Batch& batch) {
  const std::lock_guard lock(mutex_);
  for (const ArchivedRequest& record : evicted) {
    const std::uint64_t id = hash64(data_key, record.request.key);
    const auto known = latest_.find(id);
    if (known == latest_.end() || known->second->record.time < record.time) insert({id, record});
    const ArchivedRequest& kept = latest_.at(id)->record;
    batch.put(clocks_table, archive_row_key(kept.time, id), encode_archived(kept));
  }
  drop_surplus(evicted.size(), retention, batch);
}

void RequestArchive::trim(engine::Db& db, const Retention& retention) {
  constexpr std::size_t rows_at_once = 2048;
  engine::Batch batch;
  if (const std::lock_guard lock(mutex_); drop_surplus(rows_at_once, retention, batch) == 0) return;
  // As in add(), a failure only leaves rows behind. The engine reports its own faults.
  static_cast<void>(
      db.commit(std::move(batch), engine::Durability::os, [](const Result<engine::Sequence>&) {}));
}

/// Drops up to `most` records that are unneeded or beyond the bound, and returns their number.
std::size_t RequestArchive::drop_surplus(std::size_t most, const Retention& retention,
                                         engine::Batch& batch) {
  const auto starts_unneeded = [&retention](const Queue& queue) {
    return !queue.empty() && !queue.front().record.is_needed(retention);
  };
  std::size_t dropped = 0;
  for (; dropped < most; ++dropped) {
    if (starts_unneeded(opaque_) || starts_unneeded(sessions_)) {
      drop_oldest(starts_unneeded(opaque_) ? opaque_ : sessions_, batch);
      continue;
    }
    if (size_ <= capacity_) break;
    const bool spares_opaque =
        !sessions_.empty() &&
        (opaque_.empty() || opaque_.front().record.answers_retries(retention.now));
    drop_oldest(spares_opaque ? sessions_ : opaque_, batch);
  }
  return dropped;
}

std::optional<ArchivedRequest> RequestArchive::find(std::string_view data_key,
                                                    std::uint64_t request_key) const {
  if (request_key == 0 || empty()) return std::nullopt;
  const std::uint64_t id = hash64(data_key, request_key);
  const std::lock_guard lock(mutex_);
  const auto found = latest_.find(id);
  if (found == latest_.end() || found->second->record.request.key != request_key)
    return std::nullopt;
  return found->second->record;
}

ArchivePressure RequestArchive::pressure(const Retention& retention) const {
  const std::lock_guard lock(mutex_);
  // Unneeded records can wait behind needed ones, so a sample is counted.
  const std::size_t stride = capacity_ / 256 + 1;
  std::size_t answering = 0, needed = 0;
  for (const Queue* const queue : {&opaque_, &sessions_}) {
    for (std::size_t i = 0; i < queue->size(); i += stride) {
      const ArchivedRequest& record = (*queue)[i].record;
      if (record.answers_retries(retention.now)) answering += stride;
      if (record.is_needed(retention)) needed += stride;
    }
  }
  const std::size_t high = capacity_ / 4 * 3;
  return {answering > high, needed > high || long_history_at_.load() > retention.synced};
}

}  // namespace ouro::kv
