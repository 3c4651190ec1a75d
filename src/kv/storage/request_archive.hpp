// A node's store of the idempotency records that its keys have evicted (rule R25).
//
// A key's record is rewritten by every write, so it holds few idempotency records. Each replica
// moves the evicted ones here: one row each in the table `clocks`, written in the batch that evicts
// it, and a copy in memory for lookups.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/archived_request.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>

namespace ouro::kv {

/// Which needed records take more than three quarters of their room.
struct ArchivePressure {
  bool retries = false;   ///< The opaque keys of the retry window.
  bool unsynced = false;  ///< All archived records, or the history of some document.
};

/// One for a node. Thread-safe.
class RequestArchive {
 public:
  /// The memory that one record is charged for.
  static constexpr std::size_t record_bytes = 128;

  /// Sets the bound and reads the stored records. Call it before any other method.
  Status load(engine::Db& db, std::size_t capacity_bytes);

  /// Archives a key's evicted records. Adds their rows to `batch`, and removes
  /// those that are no longer needed. A full archive drops records that answer retries last.
  void add(std::string_view data_key, std::span<const ArchivedRequest> evicted,
           const Retention& retention, engine::Batch& batch);
  /// Drops some of the records that are no longer needed. To be called every second.
  void trim(engine::Db& db, const Retention& retention);
  /// `request_key` is RequestId::key. Nothing for 0.
  std::optional<ArchivedRequest> find(std::string_view data_key, std::uint64_t request_key) const;
  bool empty() const { return size_.load(std::memory_order_relaxed) == 0; }

  /// Notes that the history of a document was nearly full at `now`.
  void note_long_history(std::uint64_t now) { long_history_at_.store(now); }
  ArchivePressure pressure(const Retention& retention) const;

 private:
  struct Row {
    std::uint64_t id = 0;  ///< A hash of the data key and the idempotency key.
    ArchivedRequest record;
  };
  using Queue = std::deque<Row>;

  void insert(const Row& row);
  std::size_t drop_surplus(std::size_t most, const Retention& retention, engine::Batch& batch);
  void drop_oldest(Queue& queue, engine::Batch& batch);

  mutable std::mutex mutex_;
  std::size_t capacity_ = 0;  // in records
  Queue opaque_, sessions_;   // in the order of eviction
  std::unordered_map<std::uint64_t, const Row*> latest_;
  std::atomic<std::size_t> size_ = 0;
  std::atomic<std::uint64_t> long_history_at_ = 0;
};

}  // namespace ouro::kv
