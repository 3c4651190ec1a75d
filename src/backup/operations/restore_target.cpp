#include "backup/operations/restore_target.hpp"

#include "backup/operations/restore_plan.hpp"
#include "base/hash.hpp"
#include "runtime/record_parts.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::backup {
namespace {

constexpr std::size_t values_in_progress_max = 4'000'000;

/// A strong bucket rounds expiry times, and counts them from a little after the request.
constexpr WallTime expiry_shift_max = 30'000'000;

struct Fingerprint {
  std::uint64_t hash = 0;     ///< Of the key and the value, without its expiry time.
  bool near_horizon = false;  ///< Its restored copy may expire on the other side of the horizon.
};

/// Of each value that outlives `horizon`.
std::vector<Fingerprint> fingerprints(std::string_view records, WallTime horizon) {
  std::vector<Fingerprint> hashes;
  for (RecordIterator each(records); each.next();) {
    for (const RecordValue& value : each.record().values) {
      if (value.expires != 0 && value.expires <= horizon) continue;
      std::uint64_t hash = hash64(each.record().key);
      for (const std::string_view part : {value.content_type, value.meta, value.bytes})
        hash = hash64(part, hash);
      hashes.push_back(
          {hash, value.expires != 0 && value.expires <= horizon + 2 * expiry_shift_max});
    }
  }
  return hashes;
}

/// When the comparison of a bucket has ended, if it takes a minute and then runs at 5 MB/s.
WallTime comparison_horizon(const BucketBackup& bucket, WallTime now) {
  constexpr WallTime minute = 60'000'000;
  constexpr std::uint64_t bytes_per_microsecond = 5;
  WallTime horizon = now + minute;
  for (const Segment& segment : bucket.segments) horizon += segment.bytes / bytes_per_microsecond;
  return horizon;
}

Result<std::uint64_t> write_in_parts(Cluster& cluster, RecordBatch batch, unsigned feature_level) {
  RecordIterator first(batch.records);
  if (!first.next() || !needs_parts(first.record())) return cluster.write(batch);
  for (const std::string& part : record_parts(first.record(), feature_level)) {
    batch.records = part;
    Result<std::uint64_t> expired = cluster.write(batch);
    if (!expired) return expired;
    batch.append = batch.append || *expired == 0;
  }
  return std::uint64_t{batch.append ? 0U : 1U};
}

}  // namespace

Error cluster_replaced() {
  return {
      ErrorCode::stale_epoch,
      "the cluster was replaced during the restore; repeat the command with --yes to start over"};
}

Error cannot_restore(const std::string& bucket, const Error& error) {
  if (error.code == ErrorCode::closed) return error;
  return {error.code, "cannot restore bucket " + bucket + ": " + error.message};
}

Status raise_era(Cluster& cluster, Environment& environment, std::uint64_t era) {
  if (era == 0) return {};
  if (environment.interrupted()) return interruption();
  Status raised = with_retries(environment, [&] { return cluster.raise_era(era); });
  if (raised || raised.error().code == ErrorCode::closed) return raised;
  return Error{raised.error().code,
               "cannot raise the era of strong buckets: " + raised.error().message};
}

Result<std::uint64_t> write_with_retries(Cluster& cluster, Environment& environment,
                                         const ClusterInfo& target, RecordBatch batch) {
  if (environment.interrupted()) return interruption();
  bool is_retry = false;
  return with_retries(environment, [&]() -> Result<std::uint64_t> {
    if (std::exchange(is_retry, true)) {
      batch.repeated = true;
      const Result<ClusterInfo> now = cluster.info();
      if (!now) return now.error();
      if (!now->may_be(target)) return cluster_replaced();
    }
    return write_in_parts(cluster, batch, target.feature_level);
  });
}

Status RestoreTarget::scan(const std::function<Result<bool>(std::string_view)>& visit) {
  Environment& environment = repository_.environment();
  PageRequest request{bucket_.name, bucket_.generation};
  request.leased = sees_leased_ && bucket_.strong;
  do {
    if (environment.interrupted()) return interruption();
    Result<RecordPage> page = with_retries(environment, [&] { return cluster_.read(request); });
    if (!page) return page.error();
    request.cursor = page->cursor;
    const Result<std::string> records = select_records(std::move(page->records), prefix_);
    if (!records) return records.error();
    if (records->empty()) continue;
    const Result<bool> more = visit(*records);
    if (!more) return more.error();
    if (!*more) break;
  } while (!request.cursor.empty());
  return {};
}

Result<bool> RestoreTarget::has_keys() {
  bool found = false;
  const Status scanned = scan([&found](std::string_view) -> Result<bool> {
    found = true;
    return false;
  });
  if (!scanned) return scanned.error();
  return found;
}

Status RestoreTarget::remove_keys() {
  return scan([this](std::string_view records) -> Result<bool> {
    std::string keys;
    for (RecordIterator each(records); each.next();)
      append_record(keys, {each.record().key, {RecordValue()}});
    const Result<std::vector<std::string_view>> batches = split_batches(keys);
    if (!batches) return batches.error();
    for (const std::string_view part : *batches) {
      RecordBatch batch{bucket_.name, bucket_.generation, part};
      batch.remove = true;
      const Result<std::uint64_t> removed =
          with_retries(repository_.environment(), [&] { return cluster_.write(batch); });
      if (!removed) return removed.error();
    }
    return true;
  });
}

// The two clusters order their keys differently, so the values are compared by a sum of hashes.
Result<bool> RestoreTarget::matches(const BucketBackup& source, const MasterKey* key,
                                    BucketProgress progress, WallTime now) {
  // Nothing can have been restored into a bucket that was not begun, so every value counts.
  const WallTime horizon = progress.started == 0 ? 0 : comparison_horizon(source, now);
  std::uint64_t difference = 0;
  std::vector<std::uint64_t> in_progress;  // each may or may not have been written
  std::size_t index = 0;
  for (const Segment& segment : source.segments) {
    for (const Chunk& chunk : segment.chunks) {
      if (index >= std::max(progress.done, progress.started)) break;
      if (repository_.environment().interrupted()) return interruption();
      const bool done = index++ < progress.done;
      Result<Repository::ChainContent> chain = repository_.read_chain(chunk, key);
      if (!chain && !is_damage(chain.error())) return chain.error();
      if (!chain && done) return false;
      if (!chain) continue;
      const Result<std::string> records = select_records(std::move(chain->records), prefix_);
      if (!records) return records.error();
      for (const auto [hash, near_horizon] :
           fingerprints(*records, horizon - std::min(horizon, expiry_shift_max))) {
        if (done && !near_horizon)
          difference += hash;
        else
          in_progress.push_back(hash);
      }
      if (in_progress.size() > values_in_progress_max) return false;
    }
  }
  std::ranges::sort(in_progress);
  const Status scanned = scan([&](std::string_view records) -> Result<bool> {
    for (const Fingerprint& value : fingerprints(records, horizon))
      if (!std::ranges::binary_search(in_progress, value.hash)) difference -= value.hash;
    return true;
  });
  if (!scanned) return scanned.error();
  return difference == 0;
}

}  // namespace ouro::backup
