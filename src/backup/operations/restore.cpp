#include "backup/operations/restore.hpp"

#include "backup/operations/catalog.hpp"
#include "backup/operations/parallel.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/operations/verify.hpp"
#include "runtime/record_parts.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <mutex>
#include <utility>

namespace ouro::backup {
namespace {

struct ChunkTask {
  std::size_t bucket = 0;
  Digest id{};
  std::uint64_t size = 0;  ///< Approximate.
  bool restored = false;
};

Error cannot_restore(const std::string& bucket, const Error& error) {
  if (error.code == ErrorCode::closed) return error;
  return {error.code, "cannot restore bucket " + bucket + ": " + error.message};
}

class RestoreRun {
 public:
  RestoreRun(Cluster& cluster, Repository& repository, const RestoreOptions& options)
      : cluster_(cluster),
        repository_(repository),
        environment_(repository.environment()),
        options_(options) {}

  Result<RestoreReport> run() {
    // Checked before locking, which would create a mistyped directory.
    const Result<std::vector<std::string>> ids = repository_.backup_ids();
    if (!ids) return ids.error();
    if (ids->empty()) return Error{ErrorCode::not_found, "there is no backup at the destination"};
    const Result<ClusterInfo> info = retried([&] { return cluster_.info(); });
    if (!info) return info.error();
    info_ = *info;
    began_ = environment_.elapsed();
    const Result<bool> locked = repository_.lock_for_reading();
    if (!locked) return locked.error();
    const LockRelease release(repository_);
    writable_ = *locked;
    Status status = choose_backup(*ids);
    if (status && !report_.resumed) status = prepare_buckets();
    if (status) status = load_chunks();
    if (status) status = finish();
    if (status) return report_;
    if (!emptied_.empty())
      environment_.notify(
          fmt::format("warning: the earlier keys of bucket {} were deleted, and the restore is "
                      "incomplete; repeat the command with --yes to finish it",
                      fmt::join(emptied_, ", ")));
    return status.error();
  }

 private:
  template <class Attempt>
  auto retried(const Attempt& attempt) -> decltype(attempt()) {
    if (environment_.interrupted()) return interruption();
    return with_retries(environment_, attempt);
  }

  std::string journal_object() const {
    return journal_name(info_.id, options_.buckets, options_.rename);
  }

  Status choose_backup(const std::vector<std::string>& ids) {
    Result<std::string> id = std::string();
    if (!options_.backup.empty()) id = find_backup(ids, options_.backup);
    if (!id) return id.error();
    if (Status resumed = try_to_resume(ids, *id); !resumed || report_.resumed) return resumed;
    if (id->empty()) {
      const Result<std::vector<CatalogEntry>> catalog = read_catalog(repository_, nullptr);
      id = catalog ? latest_backup(*catalog, info_.id) : Result<std::string>(catalog.error());
      if (!id) return id.error();
    }
    journal_ = {*id};
    return open_backup(*id);
  }

  Status try_to_resume(const std::vector<std::string>& ids, const std::string& wanted) {
    const Result<std::string> object = repository_.get(journal_object());
    if (!object) return is_damage(object.error()) ? Status() : object.error();
    const Result<RestoreJournal> journal = open_journal(*object);
    if (!journal || !is_recent(*journal, info_.time) ||
        std::ranges::count(ids, journal->backup) == 0 ||
        (!wanted.empty() && wanted != journal->backup))
      return {};
    if (Status opened = open_backup(journal->backup); !opened) return opened;
    const Result<std::vector<std::uint64_t>> now = generations();
    if (!now) return now.error();
    if (*now != journal->generations) return {};
    journal_ = *journal;
    report_.resumed = true;
    environment_.notify("resuming the interrupted restore of backup " + journal_.backup);
    return {};
  }

  Status open_backup(const std::string& id) {
    Result<Manifest> manifest = repository_.read_manifest(manifest_name(id));
    if (!manifest) return manifest.error();
    auto selected = select_buckets(*manifest, options_.buckets, options_.rename);
    if (!selected) return selected.error();
    manifest_ = *std::move(manifest);
    manifest_.buckets = *std::move(selected);
    key_ = *repository_.key_of(manifest_.summary);
    report_.backup = manifest_.summary;
    return {};
  }

  Result<std::vector<BucketState>> targets(bool check_empty) {
    std::vector<BucketState> states(manifest_.buckets.size());
    const Status read =
        run_parallel(states.size(), options_.workers, [&](std::size_t i, const auto&) -> Status {
          const std::string& name = manifest_.buckets[i].info.name;
          const Result<BucketState> state =
              retried([&] { return cluster_.bucket(name, check_empty); });
          if (!state) return cannot_restore(name, state.error());
          states[i] = *state;
          return {};
        });
    if (!read) return read.error();
    return states;
  }

  Result<std::vector<std::uint64_t>> generations() {
    const Result<std::vector<BucketState>> states = targets(false);
    if (!states) return states.error();
    std::vector<std::uint64_t> numbers;
    numbers.reserve(states->size());
    for (const BucketState& state : *states) numbers.push_back(state.info.generation);
    return numbers;
  }

  /// Nothing is deleted unless the user agrees and every chunk that replaces it is intact.
  Status check_replacement(const std::vector<BucketState>& states) {
    std::vector<std::string> occupied;
    for (const BucketState& state : states)
      if (!state.empty) occupied.push_back(state.info.name);
    if (occupied.empty()) return {};
    if (!options_.may_replace || !options_.may_replace(occupied))
      return Error{ErrorCode::exists,
                   fmt::format("not empty: bucket {}; nothing was changed. Pass --yes to replace "
                               "the contents, or restore one bucket under another name with --as",
                               fmt::join(occupied, ", "))};
    const auto problems =
        ChunkVerifier(repository_, options_.workers).verify(manifest_.buckets, key_);
    if (!problems) return problems.error();
    if (problems->empty()) return repository_.lock().confirm();
    for (const std::string& problem : *problems) environment_.notify(problem);
    return Error{ErrorCode::corruption,
                 "backup " + journal_.backup + " is damaged; nothing was changed"};
  }

  Status prepare_buckets() {
    const Result<std::vector<BucketState>> states = targets(true);
    if (!states) return states.error();
    Status status = check_replacement(*states);
    // These can be refused, so they come before anything is deleted.
    if (status) status = check_creation();
    if (status) status = raise_era();
    if (status && options_.access)
      status = retried([&] { return cluster_.import_access(manifest_.access); });
    if (!status) return status;
    for (std::size_t i = 0; i < states->size(); ++i)
      if (status = prepare(manifest_.buckets[i].info, (*states)[i]); !status)
        return cannot_restore(manifest_.buckets[i].info.name, status.error());
    Result<std::vector<std::uint64_t>> numbers = generations();
    if (!numbers) return numbers.error();
    journal_.generations = *std::move(numbers);
    return {};
  }

  Status check_creation() {
    const Result<ClusterInfo> now = retried([&] { return cluster_.info(); });
    if (!now) return now.error();
    return check_strong_creation(manifest_.buckets, *now);
  }

  Status raise_era() {
    const std::uint64_t era = era_to_exceed(manifest_, options_.buckets.empty(), info_);
    Status raised = era == 0 ? Status() : retried([&] { return cluster_.raise_era(era); });
    if (raised || raised.error().code == ErrorCode::closed) return raised;
    return Error{raised.error().code,
                 "cannot raise the era of strong buckets: " + raised.error().message};
  }

  Status prepare(const BucketInfo& bucket, const BucketState& target) {
    const Result<FittedProperties> properties = fit_properties(bucket, info_.nodes);
    if (!properties) return properties.error();
    if (properties->lowered)
      environment_.notify(
          fmt::format("warning: the quorums of bucket {} are lowered to {}, the number of nodes",
                      bucket.name, info_.nodes));
    const Preparation steps = prepare_bucket(bucket, properties->loading, target);
    Status status;
    if (steps.drop || steps.truncate)
      status = retried([&] { return cluster_.drop(bucket.name, steps.truncate); });
    if (status && !target.empty) emptied_.push_back(bucket.name);
    if (status && steps.configure)
      status = retried([&] { return cluster_.configure(bucket.name, properties->loading); });
    return status;
  }

  Status load_chunks() {
    for (std::size_t i = 0; i < manifest_.buckets.size(); ++i)
      for (const Segment& segment : manifest_.buckets[i].segments)
        for (const Digest& id : segment.chunks)
          tasks_.push_back({i, id, segment.bytes / segment.chunks.size()});
    const std::size_t first = std::min<std::size_t>(journal_.done, tasks_.size());
    const std::uint64_t maybe_begun = journal_.started;
    for (std::size_t i = first; i < tasks_.size(); ++i) total_ += tasks_[i].size;
    Status status = run_parallel(
        tasks_.size() - first, options_.workers, [&](std::size_t i, const auto& cancelled) {
          const Status noted = note_start(first + i);
          return noted ? load_chunk(tasks_[first + i], first + i < maybe_begun, cancelled) : noted;
        });
    // If this fails, the next run only repeats more chunks.
    if (!status || !report_.problems.empty()) static_cast<void>(save_journal());
    return status;
  }

  /// Records, some chunks ahead, that a chunk may be partly written.
  Status note_start(std::size_t index) {
    const std::lock_guard lock(mutex_);
    if (index < journal_.started) return {};
    const std::uint64_t before = std::exchange(journal_.started, index + 4 * options_.workers);
    Status saved = save_journal();
    if (!saved) journal_.started = before;
    return saved;
  }

  Status save_journal() {
    if (!writable_) return {};
    while (journal_.done < tasks_.size() && tasks_[journal_.done].restored) ++journal_.done;
    journal_.saved = info_.time + static_cast<WallTime>((environment_.elapsed() - began_) /
                                                        std::chrono::microseconds(1));
    return repository_.put(journal_object(), seal_journal(journal_, environment_));
  }

  Status load_chunk(ChunkTask& task, bool repeated, const std::atomic<bool>& cancelled) {
    const std::string& bucket = manifest_.buckets[task.bucket].info.name;
    const Result<std::string> records = repository_.read_chunk(task.id, key_);
    if (!records && !is_damage(records.error())) return records.error();
    if (!records) {
      const std::lock_guard lock(mutex_);
      report_.problems.push_back("bucket " + bucket + ": " + records.error().message);
      return {};
    }
    const Result<std::vector<std::string_view>> batches = split_batches(*records);
    if (!batches) return cannot_restore(bucket, batches.error());
    std::uint64_t keys = 0, expired = 0;
    for (RecordIterator each(*records); each.next();) ++keys;
    for (const std::string_view part : *batches) {
      if (cancelled) return interruption();
      bool again = repeated;
      const Result<std::uint64_t> left_out = retried([&] {
        return write_batch(
            {bucket, journal_.generations[task.bucket], part, std::exchange(again, true)});
      });
      if (!left_out) return cannot_restore(bucket, left_out.error());
      expired += *left_out;
    }
    const std::lock_guard lock(mutex_);
    task.restored = true;
    report_.keys += keys - expired;
    report_.expired += expired;
    environment_.progress("restoring", done_ += task.size, total_);
    return {};
  }

  /// Returns how many of the keys have expired.
  Result<std::uint64_t> write_batch(RecordBatch batch) {
    RecordIterator first(batch.records);
    if (!first.next() || !needs_parts(first.record())) return cluster_.write(batch);
    for (const std::string& part : record_parts(first.record())) {
      batch.records = part;
      Result<std::uint64_t> expired = cluster_.write(batch);
      if (!expired) return expired;
      batch.append = batch.append || *expired == 0;
    }
    return std::uint64_t{batch.append ? 0U : 1U};
  }

  Status finish() {
    for (const BucketBackup& bucket : manifest_.buckets) {
      report_.buckets.push_back(bucket.info.name);
      const Result<FittedProperties> properties = fit_properties(bucket.info, info_.nodes);
      if (!properties) return properties.error();
      if (properties->final == properties->loading || !report_.problems.empty()) continue;
      const Status set =
          retried([&] { return cluster_.configure(bucket.info.name, properties->final); });
      if (!set) return cannot_restore(bucket.info.name, set.error());
    }
    if (report_.resumed && options_.access)
      if (Status set = retried([&] { return cluster_.import_access(manifest_.access); }); !set)
        return set;
    return writable_ && report_.problems.empty() ? repository_.remove(journal_object()) : Status();
  }

  Cluster& cluster_;
  Repository& repository_;
  Environment& environment_;
  const RestoreOptions& options_;
  ClusterInfo info_;
  Duration began_{};
  bool writable_ = false;
  Manifest manifest_;  // with the selected buckets only
  const MasterKey* key_ = nullptr;
  std::vector<std::string> emptied_;  // buckets whose keys this run has deleted

  std::mutex mutex_;  // guards the rest while workers run
  std::vector<ChunkTask> tasks_;
  RestoreJournal journal_;
  RestoreReport report_;
  std::uint64_t done_ = 0, total_ = 0;
};

}  // namespace

Result<RestoreReport> restore_backup(Cluster& cluster, Repository& repository,
                                     const RestoreOptions& options) {
  return RestoreRun(cluster, repository, options).run();
}

}  // namespace ouro::backup
