// Reads cuts of strong buckets as records, and restores records with transactions.
#include "api/backup/record_transfer.hpp"
#include "api/strong/response_json.hpp"
#include "api/strong/strong_call.hpp"
#include "cluster/state/tables.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace ouro::api {
namespace {

/// A bucket that is being dropped gets another generation soon, which a retry will report.
Problem transfer_problem(strong::Failure failure) {
  if (failure.code == strong::FailureCode::not_strong)
    failure = {strong::FailureCode::no_leader, "the bucket is being dropped; try again"};
  if (failure.code == strong::FailureCode::no_table) failure.code = strong::FailureCode::no_leader;
  return problem_of(failure);
}

/// Packs the keys into transactions that each stay on one shard, and so need one log entry.
std::vector<strong::Txn> restoring_transactions(const cluster::View& view,
                                                const RestoreBatch& batch) {
  struct Open {
    strong::Txn txn{};
    std::size_t size = 0;
  };
  const cluster::BucketProperties& bucket = view.bucket(batch.bucket);
  // A bucket that was dropped meanwhile rejects the transactions.
  const cluster::StrongBucket* const sharded =
      bucket.shards != 0 ? view.strong(batch.bucket) : nullptr;
  std::vector<strong::Txn> transactions;
  std::map<unsigned, Open> shards;
  for (const BackupRecord& record : batch.records) {
    const RecordValue& value = record.values.front();
    const ring::Token token = ring::token_of(view.hash_seed(), batch.bucket,
                                             ring::placement_part(record.key, bucket.placement));
    Open& open = shards[sharded != nullptr ? sharded->shard_of(token) : 0];
    const std::size_t size =
        record.key.size() + value.bytes.size() + value.meta.size() + value.content_type.size();
    if (open.txn.then.size() == strong::txn_items_max ||
        (open.size > 0 && open.size + size > strong::txn_write_size_max / 2))
      transactions.push_back(std::exchange(open, {}).txn);
    open.size += size;
    if (batch.remove) {
      open.txn.then.push_back({strong::Operation::Kind::remove, std::string(record.key)});
      continue;
    }
    open.txn.then.push_back({strong::Operation::Kind::put, std::string(record.key),
                             batch.bytes_of(value), std::string(value.content_type),
                             std::string(value.meta), batch.ttl_of(value)});
  }
  for (auto& [shard, open] : shards) transactions.push_back(std::move(open.txn));
  return transactions;
}

/// For Target::tables. Shards refuse the id 0, which an item without a table gets.
std::vector<std::uint64_t> tables_written_by(const cluster::View& view, const std::string& bucket,
                                             const strong::Txn& txn) {
  std::vector<std::uint64_t> ids;
  if (view.bucket(bucket).type != cluster::BucketType::dynamodb) return ids;
  for (const strong::Operation& operation : txn.then) {
    const std::string_view key = operation.key;
    if (key.starts_with('!')) continue;  // a transaction's token
    const auto table = cluster::find_table(view.tables(bucket), key.substr(0, key.find('/')));
    const std::uint64_t id = table ? table->id : 0;
    if (std::ranges::count(ids, id) == 0) ids.push_back(id);
  }
  return ids;
}

Task<void> execute_restoring(const Services& with, const RestoreBatch& batch, strong::Txn txn,
                             std::optional<Problem>& problem) {
  if (!problem) problem = problem_with_locks(with, batch);
  if (problem) co_return;
  strong::Target target{batch.bucket, batch.deadline, batch.lock != 0};
  target.tables = tables_written_by(*with.metadata.view(), batch.bucket, txn);
  auto result = co_await with.strong.execute(target, txn);
  // The index rows and unique values of so many keys can exceed the limits of one transaction.
  if (!result && result.error().code == strong::FailureCode::txn_too_large) {
    for (strong::Operation& operation : txn.then) {
      if (!problem) problem = problem_with_locks(with, batch);
      if (problem) co_return;
      strong::Txn single;
      single.then.push_back(std::move(operation));
      result = co_await with.strong.execute(target, std::move(single));
      if (!result) break;
    }
  }
  if (!result) problem = transfer_problem(result.error());
}

/// Executes a put unless its key exists.
Task<void> create_missing(const Services& with, const RestoreBatch& batch, strong::Operation put,
                          std::optional<Problem>& problem) {
  if (problem) co_return;
  strong::Txn txn;
  txn.compare.push_back({.key = put.key, .exists = false});
  txn.then.push_back(std::move(put));
  txn.restores = true;
  strong::Target target{batch.bucket, batch.deadline};
  target.tables = tables_written_by(*with.metadata.view(), batch.bucket, txn);
  // The token of a transaction belongs to no table, and only a restore may write it directly.
  if (target.tables.empty() &&
      with.metadata.view()->bucket(batch.bucket).type == cluster::BucketType::dynamodb)
    target.restoring = true;
  const auto result = co_await with.strong.execute(std::move(target), std::move(txn));
  if (result)
    batch.only_missing->existing += result->succeeded ? 0 : 1;
  else if (result.error().code == strong::FailureCode::unique_violation)
    ++batch.only_missing->duplicates;
  else
    problem = transfer_problem(result.error());
}

}  // namespace

Task<std::optional<Problem>> restore_strong(const Call& call, const RestoreBatch& batch) {
  const Services& with = call.services;
  for (const BackupRecord& record : batch.records)
    if (record.values.size() > 1 || batch.append)
      co_return Problem(400, "bad_body", "a key of a strong bucket cannot have siblings");
  std::optional<Problem> problem;
  std::vector<strong::Txn> transactions = restoring_transactions(*with.metadata.view(), batch);
  std::vector<Task<void>> operations;
  operations.reserve(transactions.size());
  for (strong::Txn& txn : transactions) {
    if (batch.only_missing == nullptr) {
      operations.push_back(execute_restoring(with, batch, std::move(txn), problem));
      continue;
    }
    for (strong::Operation& put : txn.then)
      operations.push_back(create_missing(with, batch, std::move(put), problem));
  }
  const kv::Outcome<void> ran = co_await with.batcher.run(std::move(operations));
  if (!ran) co_return problem_of(ran.error());
  co_return problem;
}

Task<Checked<RecordPage>> read_strong(const Services& with, kv::RangeRead request, bool leased,
                                      bool snapshot) {
  if (request.first != 0 || request.last != kv::RangeRead().last)
    co_return bad_parameter("a strong bucket is read as one cut, without first and last");
  strong::List list;
  list.limit = request.limit;
  list.values = true;
  list.snapshot = snapshot;
  list.durable = snapshot && !leased;  // leased keys are read only for the comparison of a restore
  list.cursor = std::move(request.cursor);
  strong::Target target{std::move(request.bucket), request.deadline, true};
  strong::Outcome<strong::Listing> listing =
      co_await with.strong.list(std::move(target), std::move(list));
  if (!listing) co_return transfer_problem(listing.error());
  RecordPage page;
  if (listing->more) page.cursor = std::move(listing->cursor);
  const WallTime now = with.clock.wall();
  for (strong::Listed& item : listing->items) {
    if (item.value.lease != 0 && !leased) continue;
    if (item.value.lease != 0) item.value.ttl_ms = 0;
    const kv::FoundValue value = found_value(std::move(item.value), now);
    append_record(page.records,
                  {item.key, {{value.content_type, value.meta, value.expires, value.value}}});
  }
  co_return page;
}

Task<Checked<bool>> is_strong_empty(const Services& with, std::string bucket, Instant deadline) {
  const strong::Target target{std::move(bucket), deadline, true};
  strong::List list;
  list.limit = 1;
  for (bool more = true; more;) {
    const strong::Outcome<strong::Listing> listing = co_await with.strong.list(target, list);
    if (!listing) co_return transfer_problem(listing.error());
    if (!listing->items.empty()) co_return false;
    more = listing->more;
    list.cursor = listing->cursor;
  }
  const strong::Outcome<strong::HeldLocks> held =
      co_await with.strong.list_locks(target, std::string(), 1);
  if (!held) co_return transfer_problem(held.error());
  const bool none = held->locks.empty();
  co_return none;
}

}  // namespace ouro::api
