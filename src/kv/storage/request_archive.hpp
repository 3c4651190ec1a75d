// A node's store of the idempotency records that its keys have evicted (rule R25).
//
// A key's record is rewritten by every write, so it holds few idempotency records. Each replica
// moves the evicted ones here: one row each in the table `clocks`, written in the batch that evicts
// it, and a copy in memory for lookups. The rows move with their arc
// (kv/transfer/archive_chunk.hpp).
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/archive_row.hpp"
#include "kv/model/archived_request.hpp"
#include "kv/storage/archive_gaps.hpp"
#include "ring/token.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace ouro::kv {

/// Which needed records take more than three quarters of their room.
struct ArchivePressure {
  bool retries = false;   ///< The opaque keys of the retry window.
  bool unsynced = false;  ///< All archived records, the gaps, or the history of some document.
};

/// The Retention of each arc.
struct ArchiveRetention {
  std::uint64_t now = 0;
  std::function<std::uint64_t(ring::Token)> synced;
};

/// One for a node. Thread-safe.
class RequestArchive {
 public:
  /// The memory that one record is charged for.
  static constexpr std::size_t record_bytes = 128;
  /// The records of one queue that a trim() examines. It starts no queue of a further bucket once
  /// it has examined as many.
  static constexpr std::size_t trimmed_at_once = 2048;

  /// Sets the bound and reads the stored records. Call it before any other method.
  Status load(engine::Db& db, std::size_t capacity_bytes);

  /// Archives a key's evicted records, and adds their rows to `batch`. A full archive drops as many
  /// old ones of the bucket that has the most, those that answer retries last.
  void add(std::string_view data_key, std::span<const ArchivedRequest> evicted, std::uint64_t now,
           engine::Batch& batch);
  /// The same for the rows of another replica.
  void adopt(std::span<const ArchiveRow> rows, std::uint64_t now, engine::Batch& batch);
  /// Drops some of the records that are no longer needed. To be called every second.
  void trim(engine::Db& db, const ArchiveRetention& retention);
  /// `request_key` is RequestId::key. Nothing for 0.
  std::optional<ArchivedRequest> find(std::string_view data_key, std::uint64_t request_key) const;
  /// By ArchiveRowKey::id.
  std::optional<ArchivedRequest> find(std::uint64_t id) const;
  /// Whether the bucket's records that answer retries at `now` have used up their share: seven
  /// times the room that is left. That leaves room for other buckets and for replicated writes.
  bool is_crowded(std::string_view bucket, std::uint64_t now) const;
  /// trim() keeps the records of these keys.
  ArchiveGaps& gaps() { return gaps_; }
  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }

  /// Notes that the history of a document was nearly full at `now`.
  void note_long_history(std::uint64_t now) { long_history_at_.store(now); }
  /// `all_synced` is ExpiryHorizon::synced() of the whole node.
  ArchivePressure pressure(const ArchiveRetention& retention, std::uint64_t all_synced) const;

 private:
  struct Queue {
    std::deque<ArchiveRowKey> rows;  ///< In the order of arrival.
    std::size_t swept = 0;           ///< Where sweep() continues.
  };

  struct Bucket {
    Queue answering, others;  ///< By whether a record answered retries when it arrived.

    std::size_t size() const { return answering.rows.size() + others.rows.size(); }
  };
  using Buckets = std::map<std::string, Bucket, std::less<>>;

  void insert(const ArchiveRow& row, bool answering);
  /// Updates `by_size_`, and erases the bucket if it is empty.
  void resized(Buckets::iterator bucket, std::size_t old_size);
  void store(const ArchiveRow& row, std::uint64_t now, engine::Batch& batch);
  /// Null if a later record has the same ID.
  const ArchivedRequest* record_of(const ArchiveRowKey& key) const;
  bool answers_retries(const ArchiveRowKey& key, std::uint64_t now) const;
  bool is_needed(const ArchiveRowKey& key, const ArchiveRetention& retention) const;
  /// The caller removes the key from its queue.
  void drop(const ArchiveRowKey& key, engine::Batch& batch);
  void drop_oldest(std::uint64_t now, engine::Batch& batch);
  void sweep(Queue& queue, const ArchiveRetention& retention, engine::Batch& batch);

  mutable std::mutex mutex_;
  std::size_t capacity_ = 0;  // in records
  ArchiveGaps gaps_;
  Buckets buckets_;
  std::set<std::pair<std::size_t, std::string_view>> by_size_;  // borrows the names of `buckets_`
  std::string swept_bucket_;                                    // trim() continues after it
  std::unordered_map<std::uint64_t, ArchivedRequest> latest_;
  std::atomic<std::size_t> size_ = 0;
  std::atomic<std::uint64_t> long_history_at_ = 0;
};

}  // namespace ouro::kv
