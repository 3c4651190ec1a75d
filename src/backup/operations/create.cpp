#include "backup/operations/create.hpp"

#include "backup/operations/bucket_regions.hpp"
#include "backup/operations/bucket_types.hpp"
#include "backup/operations/catalog.hpp"
#include "backup/operations/checkpoint.hpp"
#include "backup/operations/cluster_time.hpp"
#include "backup/operations/journals.hpp"
#include "backup/operations/parallel.hpp"
#include "backup/operations/pass_runner.hpp"
#include "backup/operations/previous_backup.hpp"
#include "backup/operations/segment_plan.hpp"
#include "backup/operations/segment_writer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <utility>

namespace ouro::backup {
namespace {

using namespace std::chrono_literals;

constexpr int bucket_attempts_max = 5;
constexpr Duration checkpoint_interval = 10s;
/// A node waits 30 seconds for a shard without a leader, so that read is attempted twice.
constexpr Duration read_patience = 45s;

Error about_bucket(const std::string& bucket, const Error& error) {
  if (error.code == ErrorCode::closed) return error;
  return {error.code, "cannot back up bucket " + bucket + ": " + error.message};
}

class BackupRun {
 public:
  BackupRun(Cluster& cluster, Repository& repository, const CreateOptions& options)
      : cluster_(cluster),
        repository_(repository),
        environment_(repository.environment()),
        options_(options),
        sizes_(options.chunks) {}

  Result<CreateReport> run() {
    if (const Status allowed = check_encryption(cluster_, repository_, options_); !allowed)
      return allowed.error();
    if (const Status locked = repository_.lock_for_writing(); !locked) return locked.error();
    const LockRelease release(repository_);
    Status status = begin();
    if (!status) return status.error();
    status = read_buckets();
    if (status) status = finish();
    if (status) return report_;
    save_checkpoint();
    return with_region_advice(status.error());
  }

 private:
  Error with_region_advice(Error error) {
    if (options_.local || info_.regions.size() < 2 || !is_transient(error)) return error;
    const Result<ClusterInfo> now = cluster_.info();
    if (lacks_regional_majority(now ? *now : info_))
      error.message += "; pass --scope local to take a backup without that region";
    return error;
  }

  Status begin() {
    const Result<ClusterInfo> info = info_with_settled_time(cluster_, environment_);
    if (!info) return info.error();
    if (is_suspiciously_ahead(*info, repository_.now()))
      return time_is_ahead(*info, repository_.now());
    began_ = saved_ = environment_.elapsed();
    info_ = *info;
    summary_.started = info->time;
    summary_.cluster = info->id;
    summary_.founding = info->founding;
    if (const MasterKey* const key = repository_.active_key()) summary_.key = key->id;
    const Result<std::vector<std::string>> ids = repository_.backup_ids();
    if (!ids) return ids.error();
    Result<PreviousBackup> previous = find_previous_backup(repository_, *ids, summary_);
    if (!previous) return previous.error();
    previous_ = *std::move(previous);
    sizes_.patches = std::min(sizes_.patches, affordable_patches(previous_.manifest));
    Status loaded = note_log_position();
    if (loaded) loaded = check_restores(info_);
    if (loaded) loaded = warn_of_restores(repository_, info_);
    if (loaded && options_.resume) loaded = load_checkpoint();
    if (loaded) summary_.id = next_id(*ids);
    return loaded;
  }

  /// A follower's base goes on without a bucket that fails, so that the others become restorable.
  bool does_without(const Error& error) const {
    if (summary_.is_partial_base()) return error.code != ErrorCode::closed;
    return !options_.base_of.empty() && error.code == ErrorCode::busy;
  }

  Error with_exclusion_advice(Error error) const {
    if (options_.base_of.empty() && error.code == ErrorCode::busy)
      error.message += "; pass --exclude-bucket to leave out a bucket that cannot be read";
    return error;
  }

  /// A partial base does not wait for a restore; plan_bucket() leaves its buckets out.
  Status check_restores(ClusterInfo now) const {
    if (summary_.is_partial_base()) now.restores.clear();
    return check_no_restore(now, info_.epoch);
  }

  std::string next_id(const std::vector<std::string>& ids) {
    const std::uint64_t last = ids.empty() ? 0 : sequence_of(ids.back()).value_or(0);
    return make_backup_id(last + 1, summary_.started,
                          draw_id_suffix(environment_, options_, ids, info_.backups));
  }

  /// Lets a follower use this backup as a base.
  Status note_log_position() {
    const Result<LogInventory> logs = repository_.list_logs();
    if (!logs) return logs.error();
    if (logs->contains(info_.founding)) summary_.log_sequence = logs->at(info_.founding).back();
    // Without a log only `create` takes backups, so their origin says nothing.
    if (summary_.log_sequence == 0) return {};
    using enum BackupOrigin;
    const bool has_base = previous_.manifest.summary.log_sequence != 0;
    summary_.origin = options_.base_of.empty() ? create : has_base ? partial_base : whole_base;
    if (summary_.is_partial_base()) summary_.builds_on = previous_.manifest.summary.id;
    return {};
  }

  Status load_checkpoint() {
    const Result<Manifest> checkpoint =
        find_checkpoint(repository_, info_, {summary_, previous_.whole_sequence, options_.local});
    if (!checkpoint) return checkpoint.error();
    if (checkpoint->summary.id.empty()) return {};
    report_.resumed = true;
    summary_.started = checkpoint->summary.started;
    summary_.log_sequence = checkpoint->summary.log_sequence;
    missed_.insert(checkpoint->summary.missed.begin(), checkpoint->summary.missed.end());
    note_missed_regions(checkpoint->summary.missed_regions);
    // The checkpoint of an older command has the items of tables without their definitions.
    for (const BucketBackup& bucket : checkpoint->buckets)
      if (checkpoint->lists_tables || !holds_tables(bucket.info))
        buckets_[bucket.info.name] = bucket;
    return {};
  }

  Result<std::vector<std::string>> list_buckets() {
    if (summary_.is_partial_base()) return options_.base_of;
    std::set<std::string> names;
    std::string cursor;
    do {
      const Result<NamePage> page =
          read_patiently([&] { return cluster_.bucket_names(cursor, is_local()); });
      if (!page) return page.error();
      names.insert(page->names.begin(), page->names.end());
      cursor = page->cursor;
    } while (!cursor.empty());
    for (const std::string& name : std::set(options_.excluded.begin(), options_.excluded.end())) {
      if (names.erase(name) > 0)
        summary_.excluded_buckets.push_back(name);
      else
        environment_.notify("warning: there is no bucket " + name + " to leave out");
    }
    return std::vector<std::string>(names.begin(), names.end());
  }

  /// Reads every bucket, and again those that were truncated or lost their cut meanwhile.
  Status read_buckets() {
    Result<std::vector<std::string>> listed = list_buckets();
    if (!listed) return listed.error();
    std::vector<std::string> names = *std::move(listed);
    // Only the first region can list them.
    if (const auto regions = blocking_regions({.properties = "{}"}, info_);
        is_local() && !regions.empty() && !summary_.is_partial_base()) {
      environment_.notify(fmt::format(
          "warning: all unconfigured buckets are left out, because no node of region {} "
          "is reachable",
          regions.front()));
      note_missed_regions(regions);
    }
    std::erase_if(buckets_, [&](const auto& entry) {
      return !std::ranges::binary_search(names, entry.first);
    });
    // A shared pass fails for all its buckets.
    bool shared = !summary_.is_partial_base();
    for (int attempt = 1; !names.empty(); ++attempt) {
      if (attempt > bucket_attempts_max)
        return with_exclusion_advice(about_bucket(
            names.front(), {ErrorCode::busy, "it changed or lost its cut in every attempt"}));
      Status status = run_parallel(names.size(), options_.workers, [&](std::size_t i, const auto&) {
        return note_outcome(names[i], plan_bucket(names[i]));
      });
      const PassOptions passes{shared ? scan_buckets_max : 1,
                               attempt == 1 && !summary_.is_partial_base()};
      if (status) status = read_planned(names, passes);
      if (!status && does_without(status.error()) && std::exchange(shared, false)) continue;
      if (!status) return status;
      names.assign(restarts_.begin(), restarts_.end());
      for (const std::string& name : std::exchange(restarts_, {})) buckets_.erase(name);
    }
    return omit_failed_buckets();
  }

  Status omit_failed_buckets() {
    if (failures_.empty()) return {};
    const auto has_failed = [this](const std::string& name) { return failures_.contains(name); };
    for (const auto& [name, error] : failures_) buckets_.erase(name);
    if (buckets_.empty()) return failures_.begin()->second;
    report_.lacks_buckets = std::ranges::any_of(options_.base_of, has_failed);
    for (const auto& [name, error] : failures_) {
      environment_.notify("warning: " + error.message);
      if (!summary_.is_partial_base()) summary_.excluded_buckets.push_back(name);
    }
    return {};
  }

  Status note_outcome(const std::string& bucket, const Status& status) {
    if (status) return {};
    const std::lock_guard lock(mutex_);
    if (Error error = about_bucket(bucket, status.error()); error.code != ErrorCode::stale_epoch) {
      if (!does_without(error)) return error;
      failures_.emplace(bucket, error);
      return {};
    }
    if (restarts_.insert(bucket).second)
      environment_.notify("restarting bucket " + bucket + ": " + status.error().message);
    return {};
  }

  /// Enters the bucket with the segments that need not be read again.
  Status plan_bucket(const std::string& name) {
    for (const RestoreInfo& restore : info_.restores)
      if (std::ranges::count(restore.buckets, name) > 0)
        return check_no_restore({.restores = {restore}}, info_.epoch);
    const Result<BucketState> state =
        with_retries(environment_, [&] { return cluster_.bucket(name, false); });
    if (!state) return state.error();
    if (const auto regions = blocking_regions(state->info, info_); !regions.empty())
      return leave_out(name, regions);
    BucketBackup bucket{state->info};
    if (bucket.info.converted_from != 0)
      bucket.parent = {info_.identity(), bucket.info.converted_from};
    if (Status kept = keep_finished(bucket); !kept) return kept;
    const std::lock_guard lock(mutex_);
    buckets_[name] = bucket;
    if (bucket.info.strong) strong_sizes_[name] = state->size_estimate;
    return {};
  }

  Status read_planned(const std::vector<std::string>& names, PassOptions passes) {
    std::vector<BucketBackup> planned;
    for (const std::string& name : names)
      if (buckets_.contains(name) && !restarts_.contains(name)) planned.push_back(buckets_[name]);
    const auto read = [this](PageRequest& request) -> Result<RecordPage> {
      if (const std::lock_guard lock(mutex_); failures_.contains(request.bucket))
        return failures_.at(request.bucket);
      request.local = is_local();
      request.since = info_.epoch;
      Result<RecordPage> page = read_patiently([&] { return cluster_.read(request); });
      if (!page) return with_exclusion_advice(page.error());
      if (!request.cursor.empty()) return page;
      if (const Status checked = omit_deleted_tables(request.bucket); !checked)
        page = checked.error();
      return page;
    };
    const PassContext context{repository_,
                              options_,
                              sizes_,
                              previous_.manifest,
                              strong_sizes_,
                              read,
                              std::bind_front(&BackupRun::add_segment, this),
                              std::bind_front(&BackupRun::note_outcome, this),
                              [this] { save_checkpoint_if_due(); }};
    return run_passes(context, planned, passes);
  }

  /// Call it after the cut, which has all items only of the tables that existed before and after
  /// it.
  Status omit_deleted_tables(const std::string& name) {
    bool has_tables = false;
    update([&] { has_tables = buckets_.contains(name) && !buckets_[name].info.tables.empty(); });
    if (!has_tables) return {};
    const auto now = with_retries(environment_, [&] { return cluster_.bucket(name, false); });
    if (!now) return now.error();
    const std::lock_guard lock(mutex_);
    std::erase_if(buckets_[name].info.tables, [&](const SavedTable& table) {
      if (std::ranges::count(now->info.tables, table.id, &SavedTable::id) > 0) return false;
      environment_.notify("warning: table " + table.name + " of bucket " + name +
                          " is left out, because it was deleted during the backup");
      return true;
    });
    return {};
  }

  /// An empty entry in its place would make a restore delete the bucket's keys.
  Status leave_out(const std::string& bucket, const std::vector<std::string>& regions) {
    const std::string why =
        fmt::format("no node of region {} is reachable", fmt::join(regions, ", "));
    if (!options_.local) return Error{ErrorCode::unreachable, why};
    const std::lock_guard lock(mutex_);
    environment_.notify("warning: bucket " + bucket + " is left out, because " + why);
    buckets_.erase(bucket);
    note_missed_regions(regions);
    return {};
  }

  bool is_local() const { return options_.local && !info_.regions.empty(); }

  void note_missed_regions(const std::vector<std::string>& regions) {
    missed_regions_.insert(regions.begin(), regions.end());
  }

  /// Takes over the checkpoint's segments whose chunks are intact.
  Status keep_finished(BucketBackup& bucket) {
    BucketBackup earlier;
    update([&] {
      if (const auto found = buckets_.find(bucket.info.name); found != buckets_.end())
        earlier = found->second;
    });
    if (earlier.info.generation != bucket.info.generation) return {};
    for (Segment& segment : earlier.segments) {
      Status intact = check_objects(repository_, segment);
      if (!intact && !is_unusable(intact.error())) return intact;
      if (!intact) continue;
      update([&] { report_.chunks_reused += segment.chunks.size(); });
      bucket.segments.push_back(std::move(segment));
      bucket.info.tables = earlier.info.tables;  // those of the cut
    }
    return {};
  }

  void save_checkpoint_if_due() {
    bool due = false;
    update([&] {
      due = environment_.elapsed() - saved_ >= checkpoint_interval;
      if (due) saved_ = environment_.elapsed();
    });
    if (due) save_checkpoint();
  }

  /// Reads a page with retries. If it misses a node for the first time, it is read twice more,
  /// because that node may only have been busy.
  template <class Read>
  auto read_patiently(const Read& read) -> decltype(read()) {
    for (int again = 2;; --again) {
      if (environment_.interrupted()) return interruption();
      auto page = with_retries(environment_, read, read_patience);
      if (!page) return page;
      std::unique_lock lock(mutex_);
      const auto is_known = [this](const std::string& node) { return missed_.contains(node); };
      if (again == 0) missed_.insert(page->missed.begin(), page->missed.end());
      if (std::ranges::all_of(page->missed, is_known)) {
        note_missed_regions(page->missed_regions);
        return page;
      }
      lock.unlock();
      environment_.wait(500ms);
    }
  }

  void add_segment(const std::string& bucket, WrittenSegment written) {
    const std::lock_guard lock(mutex_);
    buckets_[bucket].segments.push_back(std::move(written.segment));
    report_.chunks_written += written.chunks_written;
    report_.chunks_reused += written.chunks_reused;
    report_.bytes_written += written.bytes_written;
  }

  Manifest manifest_so_far() {
    const std::lock_guard lock(mutex_);
    Manifest manifest{summary_};
    manifest.summary.finished =
        info_.time + static_cast<WallTime>((environment_.elapsed() - began_) / 1us);
    manifest.summary.missed.assign(missed_.begin(), missed_.end());
    manifest.summary.missed_regions.assign(missed_regions_.begin(), missed_regions_.end());
    for (const auto& [name, bucket] : buckets_) {
      const bool has_keys =
          std::ranges::any_of(bucket.segments, [](const Segment& s) { return s.keys > 0; });
      if (!has_keys && !bucket.info.configured) continue;  // it no longer exists
      std::ranges::sort(manifest.buckets.emplace_back(bucket).segments, {},
                        [](const Segment& segment) { return segment.range.first; });
    }
    count_totals(manifest);
    note_bucket_types(manifest);
    return manifest;
  }

  /// If this fails, a resumed run only has more to read.
  void save_checkpoint() {
    const Manifest manifest = manifest_so_far();
    if (manifest.summary.keys == 0 || summary_.is_partial_base()) return;
    static_cast<void>(
        repository_.put(checkpoint_name(info_.identity()),
                        seal_manifest(manifest, repository_.active_key(), environment_)));
  }

  Status finish() {
    const Result<std::string> access =
        with_retries(environment_, [&] { return cluster_.export_access(); });
    if (!access) return access.error();
    // The era is read last, so that no cut has a higher one.
    const Result<ClusterInfo> info = with_retries(environment_, [&] { return cluster_.info(); });
    if (!info) return info.error();
    if (!info->may_be(info_))
      return Error{ErrorCode::stale_epoch, "the cluster was replaced during the backup"};
    if (Status quiet = check_restores(*info); !quiet) return quiet;
    Manifest manifest = manifest_so_far();
    manifest.access = *access;
    manifest.era = info->era;
    manifest.losses = info->losses;
    const std::string object = seal_manifest(manifest, repository_.active_key(), environment_);
    if (Status usable = check_new_manifest(repository_, object); !usable) return usable;
    const std::string name = manifest_name(summary_.id);
    Status status = repository_.put_once(name, object);
    if (status) status = repository_.lock().confirm();
    if (!status) {
      // The write may have landed after a prune deleted the chunks.
      if (status.error().code != ErrorCode::exists) repository_.withdraw(name);
      return status;
    }
    report_.summary = std::move(manifest.summary);
    if (summary_.is_partial_base()) return {};
    static_cast<void>(repository_.remove(checkpoint_name(info_.identity())));  // or a prune does
    return {};
  }

  template <class Change>
  void update(const Change& change) {
    const std::lock_guard lock(mutex_);
    change();
  }

  Cluster& cluster_;
  Repository& repository_;
  Environment& environment_;
  const CreateOptions& options_;
  ChunkSizes sizes_;
  Summary summary_;
  ClusterInfo info_;  // at the start of this run
  PreviousBackup previous_;
  Duration began_{};

  std::mutex mutex_;  // guards the rest while workers run
  std::map<std::string, BucketBackup> buckets_;
  std::map<std::string, std::uint64_t> strong_sizes_;
  std::set<std::string> restarts_;
  std::map<std::string, Error> failures_;  // the buckets that a follower's base leaves out
  std::set<std::string> missed_;
  std::set<std::string> missed_regions_;
  CreateReport report_;
  Duration saved_{};
};

}  // namespace

Status check_encryption(Cluster& cluster, Repository& repository, const CreateOptions& options) {
  if (repository.active_key() != nullptr || options.allow_unencrypted) return {};
  const Result<bool> encrypts =
      with_retries(repository.environment(), [&] { return cluster.encrypts_at_rest(); });
  if (!encrypts) return encrypts.error();
  if (!*encrypts) return {};
  return Error{ErrorCode::invalid_argument,
               "the cluster encrypts its data at rest; pass --key-file to encrypt the backup, or "
               "--allow-unencrypted"};
}

Result<CreateReport> create_backup(Cluster& cluster, Repository& repository,
                                   const CreateOptions& options) {
  return BackupRun(cluster, repository, options).run();
}

}  // namespace ouro::backup
