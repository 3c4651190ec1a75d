#include "strong/leader/split_batches.hpp"

#include "base/coding.hpp"
#include "strong/leader/effects.hpp"
#include "strong/leader/head_rows.hpp"
#include "strong/model/encoding.hpp"
#include "strong/row_heads.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::size_t split_row_overhead = 64;
constexpr std::size_t queue_row_changes_max = 1024;

std::size_t batch_size_of(const RowChange& change) {
  return split_row_overhead + change.key.size() + (change.value ? change.value->size() : 0);
}

bool is_copied_kind(std::string_view row) { return split_rule_of(row) != SplitRule::stays; }

bool is_queue_row(std::string_view row) {
  return static_cast<RowKind>(row.front()) == RowKind::queue;
}

Status reread_row(const Rows& rows, RowChange& change) {
  Result<std::optional<SharedBytes>> current = rows.get(change.key, {.fill_cache = false});
  if (!current) return current.error();
  change.value = std::move(*current);
  return {};
}

using RowSelector = std::function<void(std::string_view, const SharedBytes&, RowBatch&)>;

/// Passes `select` the rows of the `wanted` kinds, with heads in place of large values.
Result<RowBatch> scan_kinds(const Rows& rows, const std::string& from,
                            bool (*wanted)(std::string_view), const RowSelector& select) {
  RowBatch batch;
  const auto visit = [&](std::string_view key, const SharedBytes& head) {
    if (batch.bytes >= split_batch_bytes) {
      batch.resume = key;
      return ScanStep::stop;
    }
    batch.bytes += split_row_overhead + key.size() + head.size();
    select(key, head, batch);
    return ScanStep::next;
  };
  for (char kind = '!'; kind <= '~' && !batch.resume; ++kind) {
    engine::Range range = rows_of(static_cast<RowKind>(kind));
    if (range.end <= from || !wanted(range.start)) continue;
    range.start = std::max(range.start, from);
    const Status scanned = scan_rows(HeadRows(rows), std::move(range), nullptr, visit);
    if (!scanned) return scanned.error();
  }
  return batch;
}

}  // namespace

std::size_t append_queue_rows(RowChanges& changes, const OwnerFilter& child,
                              const UniqueId& write) {
  std::vector<QueueRow> queue;
  std::size_t bytes = 0;
  for (const RowChange& change : changes) {
    // The deletion of a receipt has no token, so the child gets each of them.
    const std::string_view value = change.value ? change.value->view() : std::string_view();
    if (!is_copied_kind(change.key) || !child.owns_row(change.key, value)) continue;
    if (queue.empty() || queue.back().changes.size() == queue_row_changes_max) queue.emplace_back();
    // The parent goes on changing its definitions after the cutover, so they are not read again.
    const bool reread = change.value && !change.value->empty() &&
                        split_rule_of(change.key) != SplitRule::definition;
    queue.back().changes.push_back({{change.key, reread ? std::nullopt : change.value}, reread});
    bytes += batch_size_of(change);
  }
  for (std::uint64_t piece = 0; piece < queue.size(); ++piece) {
    std::string key = row_key(RowKind::queue, write.era);
    for (const std::uint64_t number : {write.term, write.serial, piece}) put_big64(key, number);
    changes.push_back(put_row(std::move(key), queue[piece]));
  }
  return bytes;
}

Result<RowBatch> read_rows_to_copy(const Rows& rows, const std::string& from,
                                   const OwnerFilter& child) {
  const auto select = [&child](std::string_view key, const SharedBytes& head, RowBatch& found) {
    if (!child.owns_row(key, head.view())) return;
    RowChange& change = found.changes.emplace_back(delete_row(std::string(key)));
    if (is_row_head(key, head.view()))
      found.bytes += whole_row_size(key, head.view());
    else
      change.value = SharedBytes(std::string(head.view()));
  };
  Result<RowBatch> batch = scan_kinds(rows, from, is_copied_kind, select);
  if (!batch) return batch;
  // A value may have grown since its head was read, so the batch is measured again.
  std::size_t bytes = 0;
  for (auto change = batch->changes.begin(); change != batch->changes.end(); ++change) {
    if (bytes >= split_batch_bytes) {
      batch->resume = change->key;
      batch->changes.erase(change, batch->changes.end());
      break;
    }
    if (!change->value)
      if (const Status read = reread_row(rows, *change); !read) return read.error();
    bytes += batch_size_of(*change);
  }
  return batch;
}

Result<QueueBatch> read_queue(const Rows& rows, const QueuePosition& from) {
  QueueBatch batch{.next = from};
  std::size_t bytes = 0;
  Status read;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    std::optional<QueueRow> row = from_bytes<QueueRow>(SharedBytes(std::string(value.view())));
    if (!row) return ScanStep::corrupt;
    for (batch.next.row = key; batch.next.sent < row->changes.size(); ++batch.next.sent) {
      batch.more = bytes >= split_batch_bytes;
      if (batch.more) return ScanStep::stop;
      QueuedChange& queued = row->changes[batch.next.sent];
      if (queued.reread) read = reread_row(rows, queued.change);
      if (!read) return ScanStep::stop;
      bytes += batch_size_of(queued.change);
      batch.changes.push_back(std::move(queued.change));
    }
    batch.finished.push_back(delete_row(std::string(key)));
    batch.next = {std::string(key) + '\0', 0};
    return ScanStep::next;
  };
  const Status scanned = scan_rows(rows, {from.row, rows_of(RowKind::queue).end}, nullptr, visit);
  if (!scanned) return scanned.error();
  if (!read) return read.error();
  return batch;
}

Result<RowBatch> read_moved_rows(const Rows& rows, const std::string& from,
                                 const OwnerFilter& parent) {
  const auto wanted = [](std::string_view row) { return is_queue_row(row) || is_copied_kind(row); };
  const auto select = [&parent](std::string_view key, const SharedBytes& head, RowBatch& batch) {
    if (is_queue_row(key) || !parent.owns_row(key, head.view()))
      batch.changes.push_back(delete_row(std::string(key)));
  };
  return scan_kinds(rows, from, wanted, select);
}

Result<RowBatch> read_received_rows(const Rows& rows, const std::string& from) {
  const auto select = [](std::string_view key, const SharedBytes& /*head*/, RowBatch& batch) {
    batch.changes.push_back(delete_row(std::string(key)));
  };
  return scan_kinds(rows, from, is_copied_kind, select);
}

}  // namespace ouro::strong
