// Selects the rows that a split queues, sends and deletes. The readers are for offloaded jobs.
#pragma once

#include "strong/model/row_owner.hpp"
#include "strong/model/split_records.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace ouro::strong {

/// Of the rows that are examined for a batch. The row that exceeds it is the last.
constexpr std::size_t split_batch_bytes = std::size_t{256} << 10;

struct RowBatch {
  RowChanges changes{};
  std::size_t bytes = 0;                ///< That were examined.
  std::optional<std::string> resume{};  ///< The next row to examine; nothing at the end.
};

struct QueuePosition {
  std::string row = row_key(RowKind::queue);
  std::size_t sent = 0;  ///< Of the changes in that row.
};

struct QueueBatch {
  RowChanges changes{};
  RowChanges finished{};  ///< Deletes the queue rows that are sent completely.
  QueuePosition next{};
  bool more = false;
};

/// Appends the queue rows for those of `changes` that `child` needs, and returns what they will
/// add to a batch. `write` is greater than that of any earlier queue row.
std::size_t append_queue_rows(RowChanges& changes, const OwnerFilter& child, const UniqueId& write);

/// The rows from `from` on that `child` needs.
Result<RowBatch> read_rows_to_copy(const Rows& rows, const std::string& from,
                                   const OwnerFilter& child);
Result<QueueBatch> read_queue(const Rows& rows, const QueuePosition& from);
/// Deletions of the queue, and of the rows that `parent` does not own.
Result<RowBatch> read_moved_rows(const Rows& rows, const std::string& from,
                                 const OwnerFilter& parent);
/// Deletions of all rows that a child has received.
Result<RowBatch> read_received_rows(const Rows& rows, const std::string& from);

}  // namespace ouro::strong
