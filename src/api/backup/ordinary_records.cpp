// Restores keys into an eventually consistent bucket through the ordinary write path.
#include "api/backup/record_transfer.hpp"
#include "kv/model/context.hpp"
#include "kv/model/object.hpp"
#include "kv/model/placed.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

kv::Put restoring_put(const Services& with, const RestoreBatch& batch, std::string_view key,
                      const RecordValue& value) {
  kv::Put put;
  put.name = {batch.bucket, std::string(key)};
  put.value = batch.bytes_of(value);
  put.content_type = value.content_type;
  put.meta = value.meta;
  put.deadline = batch.deadline;
  put.ttl_seconds = batch.ttl_of(value);
  if (with.metadata.view()->feature_level() >= 2) put.terms.restored_expiry = value.expires;
  return put;
}

/// Whether the stored values are the record's oldest ones, and not yet all of them.
bool is_partly_restored(const std::vector<kv::FoundValue>& stored, const BackupRecord& record) {
  const auto same = [](const kv::FoundValue& found, const RecordValue& value) {
    return found.value.view() == value.bytes && found.content_type == value.content_type &&
           found.meta == value.meta && found.expires == value.expires;
  };
  return !stored.empty() && stored.size() < record.values.size() &&
         std::equal(stored.rbegin(), stored.rend(), record.values.rbegin(), same);
}

/// Below feature level 2, replicas apply the limits of client writes to restored values too.
std::optional<Problem> problem_with_siblings(const cluster::View& view, const RestoreBatch& batch) {
  if (view.feature_level() >= 2) return std::nullopt;
  for (const BackupRecord& record : batch.records) {
    std::size_t size = record.values.size() * kv::size_of(kv::Sibling());
    for (const RecordValue& value : record.values)
      size += value.bytes.size() + value.content_type.size() + value.meta.size();
    if (record.values.size() > view.bucket(batch.bucket).siblings_max ||
        size > kv::siblings_size_max)
      return Problem(422, "refused",
                     "a key has more siblings than a client may write; storing it needs feature "
                     "level 2, so finish the upgrade first");
  }
  return std::nullopt;
}

/// Writes the values, oldest first, with one context, so that they replace what was there and
/// become siblings of each other. Each write carries all siblings to the replicas, so a very large
/// key can outlast a request; the next request continues where that one stopped.
Task<void> replace_key(const Services& with, const RestoreBatch& batch, const BackupRecord& record,
                       std::optional<Problem>& problem) {
  if (problem) co_return;
  kv::Get get{{batch.bucket, std::string(record.key)}, std::nullopt, batch.deadline};
  const kv::Outcome<kv::Found> found = co_await with.coordinator.get(std::move(get));
  if (!found) {
    problem = problem_of(found.error());
    co_return;
  }
  std::size_t left = record.values.size();
  std::string context = found->context;
  if (is_partly_restored(found->values, record)) {
    left -= found->values.size();
    const kv::KeyName name{batch.bucket, std::string(record.key)};
    context = kv::encode_context(kv::place(with.metadata.view(), name).key_hash, kv::DotSet());
  }
  while (!problem && left > 0) {
    kv::Put put = restoring_put(with, batch, record.key, record.values[--left]);
    put.context = context;
    const kv::Outcome<kv::Written> written = co_await with.coordinator.put(std::move(put));
    if (!written) problem = problem_of(written.error());
  }
}

}  // namespace

Task<std::optional<Problem>> restore_ordinary(const Call& call, const RestoreBatch& batch) {
  const Services& with = call.services;
  std::optional<Problem> problem = problem_with_siblings(*with.metadata.view(), batch);
  if (problem) co_return problem;
  // New keys with one value, which is nearly all, share messages and disk syncs.
  std::vector<kv::Write> writes;
  std::vector<const BackupRecord*> together, alone;
  for (const BackupRecord& record : batch.records) {
    const bool plain = !batch.repeated && record.values.size() == 1 && with.together != nullptr;
    (plain ? together : alone).push_back(&record);
    if (plain) writes.emplace_back(restoring_put(with, batch, record.key, record.values.front()));
  }
  if (!writes.empty()) {
    const kv::ManyWritten outcomes =
        co_await with.together->write_together(std::move(writes), batch.deadline, call.asked.trace);
    for (std::size_t i = 0; i < outcomes.size(); ++i)
      if (!outcomes[i] || !*outcomes[i]) alone.push_back(together[i]);
  }
  std::vector<Task<void>> operations;
  operations.reserve(alone.size());
  for (const BackupRecord* const record : alone)
    operations.push_back(replace_key(with, batch, *record, problem));
  const kv::Outcome<void> ran = co_await with.batcher.run(std::move(operations));
  if (!ran) co_return problem_of(ran.error());
  co_return problem;
}

Task<Checked<RecordPage>> read_ordinary(const Services& with, kv::RangeRead request) {
  kv::Outcome<RecordPage> page = co_await with.backup->read(std::move(request));
  if (!page) co_return problem_of(page.error());
  co_return std::move(*page);
}

Task<Checked<bool>> is_ordinary_empty(const Services& with, std::string bucket, Instant deadline) {
  kv::RangeRead request;
  request.generation = with.metadata.view()->bucket(bucket).generation;
  request.bucket = std::move(bucket);
  request.limit = 100;  // deleted keys count towards it on the replicas
  request.deadline = deadline;
  do {
    const kv::Outcome<RecordPage> page = co_await with.backup->read(request);
    if (!page) co_return problem_of(page.error());
    if (!page->records.empty()) co_return false;
    request.cursor = page->cursor;
  } while (!request.cursor.empty());
  co_return true;
}

}  // namespace ouro::api
