#include "kv/storage/request_archive.hpp"

#include "base/check.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "ring/token.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::kv {

Status RequestArchive::load(engine::Db& db, std::size_t capacity_bytes) {
  const std::lock_guard lock(mutex_);
  capacity_ = capacity_bytes / record_bytes;
  const std::string prefix(archive_prefix);
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<ArchiveRow> row = decode_archive_row(rows->key(), rows->value());
    if (!row) return row.error();
    insert(*row, row->record.opaque);
  }
  for (auto& [name, bucket] : buckets_)
    for (Queue* const queue : {&bucket.answering, &bucket.others})
      std::ranges::stable_sort(queue->rows, {}, &ArchiveRowKey::time);
  if (Status read = rows->status(); !read) return read;
  return gaps_.load(db);
}

void RequestArchive::insert(const ArchiveRow& row, bool answering) {
  auto bucket = buckets_.find(row.bucket);
  if (bucket == buckets_.end()) {
    bucket = buckets_.try_emplace(std::string(row.bucket)).first;
    by_size_.emplace(0, bucket->first);
  }
  latest_[row.key.id] = row.record;
  (answering ? bucket->second.answering : bucket->second.others).rows.push_back(row.key);
  ++size_;
  resized(bucket, bucket->second.size() - 1);
}

void RequestArchive::resized(Buckets::iterator bucket, std::size_t old_size) {
  auto entry = by_size_.extract({old_size, bucket->first});
  check(!entry.empty());
  entry.value().first = bucket->second.size();
  if (bucket->second.size() > 0)
    by_size_.insert(std::move(entry));
  else
    buckets_.erase(bucket);
}

// If the engine rejects the batch, the record is offered again, so a known one is written again.
// The rows that the batch would have removed stay until after the next load().
void RequestArchive::store(const ArchiveRow& row, std::uint64_t now, engine::Batch& batch) {
  const auto known = latest_.find(row.key.id);
  if (known == latest_.end() || known->second.time < row.key.time)
    insert(row, row.record.answers_retries(now));
  ArchiveRow kept = row;
  kept.record = latest_.at(row.key.id);
  kept.key.time = kept.record.time;
  batch.put(clocks_table, encode_archive_key(kept.key), encode_archive_value(kept));
  if (size_ > capacity_) drop_oldest(now, batch);
}

const ArchivedRequest* RequestArchive::record_of(const ArchiveRowKey& key) const {
  const auto found = latest_.find(key.id);
  return found != latest_.end() && found->second.time == key.time ? &found->second : nullptr;
}

bool RequestArchive::answers_retries(const ArchiveRowKey& key, std::uint64_t now) const {
  const ArchivedRequest* const record = record_of(key);
  return record != nullptr && record->answers_retries(now);
}

bool RequestArchive::is_needed(const ArchiveRowKey& key, const ArchiveRetention& retention) const {
  const ArchivedRequest* const record = record_of(key);
  const ring::Token token = ring::first_token(key.position, ring::arc_count_max);
  return record != nullptr && (record->is_needed({retention.now, retention.synced(token)}) ||
                               gaps_.has_position(key.position));
}

void RequestArchive::drop(const ArchiveRowKey& key, engine::Batch& batch) {
  batch.remove(clocks_table, encode_archive_key(key));
  if (record_of(key) != nullptr) latest_.erase(key.id);
  --size_;
}

void RequestArchive::drop_oldest(std::uint64_t now, engine::Batch& batch) {
  const auto fullest = buckets_.find(by_size_.rbegin()->second);
  auto& [answering, others] = fullest->second;
  const bool spares_answering =
      !others.rows.empty() &&
      (answering.rows.empty() || answers_retries(answering.rows.front(), now) ||
       others.rows.front().time < answering.rows.front().time);
  Queue& queue = spares_answering ? others : answering;
  drop(queue.rows.front(), batch);
  queue.rows.pop_front();
  if (queue.swept > 0) --queue.swept;
  resized(fullest, fullest->second.size() + 1);
}

void RequestArchive::add(std::string_view data_key, std::span<const ArchivedRequest> evicted,
                         std::uint64_t now, engine::Batch& batch) {
  const Result<DataKey> key = parse_data_key(data_key);
  if (!key) return;  // no request can name it
  const auto position = archive_position(key->token);
  const std::lock_guard lock(mutex_);
  for (const ArchivedRequest& record : evicted) {
    const ArchiveRowKey row{position, record.time, archive_id(data_key, record.request.key)};
    store({row, key->bucket, key->generation, record}, now, batch);
  }
}

void RequestArchive::adopt(std::span<const ArchiveRow> rows, std::uint64_t now,
                           engine::Batch& batch) {
  for (const ArchiveRow& row : rows) {
    const std::lock_guard lock(mutex_);  // for one row, because writes wait for it
    store(row, now, batch);
  }
}

// The records of an arc that waits for a holder must not hold up those behind them.
void RequestArchive::sweep(Queue& queue, const ArchiveRetention& retention, engine::Batch& batch) {
  if (queue.swept >= queue.rows.size()) queue.swept = 0;
  const std::size_t count = std::min(trimmed_at_once, queue.rows.size() - queue.swept);
  const auto first = queue.rows.begin() + static_cast<std::ptrdiff_t>(queue.swept);
  const auto last = first + static_cast<std::ptrdiff_t>(count);
  auto kept = first;
  for (auto row = first; row != last; ++row) {
    if (is_needed(*row, retention))
      *kept++ = *row;
    else
      drop(*row, batch);
  }
  queue.swept += static_cast<std::size_t>(kept - first);
  queue.rows.erase(kept, last);
}

void RequestArchive::trim(engine::Db& db, const ArchiveRetention& retention) {
  engine::Batch batch;
  {
    const std::lock_guard lock(mutex_);
    const std::size_t before = size_;
    std::size_t examined = 0;
    for (std::size_t left = buckets_.size(); left > 0 && examined < trimmed_at_once; --left) {
      auto bucket = buckets_.upper_bound(swept_bucket_);
      if (bucket == buckets_.end()) bucket = buckets_.begin();
      swept_bucket_ = bucket->first;
      const std::size_t size = bucket->second.size();
      examined += size;
      sweep(bucket->second.answering, retention, batch);
      sweep(bucket->second.others, retention, batch);
      resized(bucket, size);
    }
    // The bound may be lower than before the restart.
    while (size_ > capacity_ && before - size_ < trimmed_at_once) drop_oldest(retention.now, batch);
    if (size_ == before) return;
  }
  // As in store(), a failure only leaves rows behind. The engine reports its own faults.
  static_cast<void>(
      db.commit(std::move(batch), engine::Durability::os, [](const Result<engine::Sequence>&) {}));
}

std::optional<ArchivedRequest> RequestArchive::find(std::string_view data_key,
                                                    std::uint64_t request_key) const {
  if (request_key == 0 || empty()) return std::nullopt;
  const std::optional<ArchivedRequest> found = find(archive_id(data_key, request_key));
  return found && found->request.key == request_key ? found : std::nullopt;
}

std::optional<ArchivedRequest> RequestArchive::find(std::uint64_t id) const {
  const std::lock_guard lock(mutex_);
  const auto found = latest_.find(id);
  if (found == latest_.end()) return std::nullopt;
  return found->second;
}

bool RequestArchive::is_crowded(std::string_view bucket, std::uint64_t now) const {
  constexpr std::size_t share = 7;
  if (size_.load(std::memory_order_relaxed) < capacity_ / 2) return false;
  const std::lock_guard lock(mutex_);
  const auto own = buckets_.find(bucket);
  if (own == buckets_.end()) return false;
  const auto& answering = own->second.answering.rows;
  // drop_oldest() takes the other records of the fullest bucket first.
  const std::size_t room = capacity_ - std::min(capacity_, size_.load()) +
                           buckets_.find(by_size_.rbegin()->second)->second.others.rows.size();
  return answering.size() > share * room && answers_retries(answering.front(), now);
}

ArchivePressure RequestArchive::pressure(const ArchiveRetention& retention,
                                         std::uint64_t all_synced) const {
  const std::lock_guard lock(mutex_);
  // Unneeded records stay until trim() reaches them, so a sample is counted.
  const std::size_t stride = capacity_ / 256 + 1;
  std::size_t answering = 0, needed = 0, next = 0;
  bool crowded = false;  // the bucket that a full archive evicts from has little else to lose
  for (const auto& [name, bucket] : buckets_) {
    std::size_t own = 0;
    for (const Queue* const queue : {&bucket.answering, &bucket.others}) {
      for (; next < queue->rows.size(); next += stride) {
        if (answers_retries(queue->rows[next], retention.now)) own += stride;
        if (is_needed(queue->rows[next], retention)) needed += stride;
      }
      next -= queue->rows.size();
    }
    answering += own;
    const std::size_t room = bucket.size() + capacity_ - std::min(capacity_, size_.load());
    if (name == by_size_.rbegin()->second) crowded = own > room * 3 / 4;
  }
  const std::size_t high = capacity_ / 4 * 3;
  return {answering > high || (needed > high && crowded),
          needed > high || gaps_.is_nearly_full() || long_history_at_.load() > all_synced};
}

}  // namespace ouro::kv
