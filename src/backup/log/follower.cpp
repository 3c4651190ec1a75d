#include "backup/log/follower.hpp"

#include "backup/log/intervals.hpp"
#include "backup/log/log_catalog.hpp"
#include "backup/log/retraction.hpp"
#include "backup/operations/catalog.hpp"
#include "backup/operations/cluster_time.hpp"
#include "backup/operations/parallel.hpp"
#include "runtime/time_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <utility>

namespace ouro::backup {
namespace {

/// Each report is a change of the cluster's metadata.
constexpr Duration follower_report_interval = std::chrono::minutes(1);
/// The whole log is listed once in so many intervals, to notice missing objects.
constexpr int intervals_per_log_check = 360;
/// So many objects are reread in an interval, to notice corrupt and replaced ones.
constexpr int chain_checks_per_interval = 4;
/// How long a base and the log before it must be missing until they count as pruned.
constexpr Duration pruned_base_grace = std::chrono::hours(1);

void begin_successor(LogObject& object) {
  ++object.sequence;
  object.predecessor = object.hash;
  std::erase_if(object.buckets, [](const auto& entry) {
    return !entry.second.followed && entry.second.intervals.empty();
  });
  for (auto& [name, log] : object.buckets) {
    log.points.clear();
    log.definitions.clear();
    std::string().swap(log.changes);  // frees its memory
  }
}

}  // namespace

Status Follower::open() {
  const Result<ClusterInfo> info = with_retries(environment_, [&] { return cluster_.info(); });
  if (!info) return info.error();
  info_ = *info;
  Status status = check_encryption(cluster_, repository_, options_.base);
  if (status) status = repository_.lock_for_writing(info_.founding);
  if (!status) return status;
  Result<LogInventory> logs = repository_.list_logs();
  if (!logs) return logs.error();
  const std::vector<std::uint64_t>& sequences = (*logs)[info_.founding];
  Result<LogObject> head = read_log_head(repository_, info_.founding, sequences);
  if (!head) return head.error();
  const Result<std::vector<CatalogEntry>> catalog = read_catalog(repository_, nullptr);
  if (!catalog) return catalog.error();
  // If the end of the log is lost, its numbers are not used again: a backup may refer to them.
  const std::uint64_t listed = sequences.empty() ? 0 : sequences.back();
  std::uint64_t used = listed;
  for (const CatalogEntry& entry : *catalog)
    if (entry.summary.founding == info_.founding) used = std::max(used, entry.summary.log_sequence);
  next_ = *std::move(head);
  for (auto& [name, log] : next_.buckets) sort_intervals(log);  // a stored log may be unsorted
  if (next_.sequence != listed || (listed == 0 && used != 0)) {
    environment_.notify(
        "warning: the end of the log is lost, so all buckets need a new base backup");
    for (auto& [name, log] : next_.buckets) end_intervals(log);
  }
  // The changes of missing objects are read again. If those return, replaying both does no harm.
  if (std::exchange(next_.sequence, used) != used) next_.hash = {};
  begin_successor(next_);
  first_ = next_.sequence;
  note_log(sequences);
  return {};
}

Result<bool> Follower::poll() {
  const Result<ClusterInfo> info = cluster_.info();
  if (!info || !info->may_be(info_)) {
    // The cluster may be lost, and these changes with it.
    if (const Status written = flush(); !written) return written.error();
    if (info) return Error{ErrorCode::stale_epoch, "the cluster was replaced"};
    if (!is_transient(info.error())) return info.error();
    warn(cluster_warning_, "cannot reach the cluster: " + info.error().message);
    return false;
  }
  if (!std::exchange(cluster_warning_, {}).empty())
    environment_.notify("the cluster responds again");
  info_ = *info;
  note_buckets();
  if (const Status checked = check_destination(); !checked) return checked.error();
  Result<bool> more = read_buckets();
  if (!more) return more;
  urgent_ = urgent_ || info_.awaits_follower;
  if (urgent_) report_at_ = {};
  if (std::exchange(urgent_, false) || environment_.elapsed() >= flush_at_)
    if (const Status written = flush(); !written) return written.error();
  if (!dirty_ && environment_.elapsed() >= report_at_) report();
  return more;
}

Status Follower::flush() {
  if (!dirty_) return {};
  // A second call must write the same bytes, because the first may have succeeded after all.
  if (sealed_.empty()) sealed_ = seal_log_object(next_, repository_.active_key(), environment_);
  Status written = repository_.put_once(log_object_name(next_.founding, next_.sequence), sealed_);
  if (!written && written.error().code == ErrorCode::exists)
    return Error{ErrorCode::stale_epoch, written.error().message};
  if (!written) return written;
  next_.hash = sha256(std::exchange(sealed_, {}));
  begin_successor(next_);
  buffered_ = 0;
  dirty_ = false;
  // Half a poll early, or the poll that ends the interval would often just miss it.
  flush_at_ = environment_.elapsed() + options_.interval -
              std::min(options_.interval, follower_poll_interval) / 2;
  return {};
}

// A restore that cannot read the log goes by the last report.
Status Follower::close() {
  Status written = flush();
  if (written && next_.sequence > first_ && cluster_warning_.empty()) report();
  return written;
}

// Objects of an earlier follower can break the chain: a delayed write, or objects that were missing
// at a start and whose numbers were used again. Each pass goes from the head back to the newest
// bases. A break becomes less likely with time, so the distances between passes double.
Status Follower::check_chain() {
  if (next_.sequence >= next_pass_) {
    next_pass_ = 2 * next_.sequence - first_;
    unchecked_ = next_.sequence - 1;
    expected_hash_ = next_.predecessor;
  }
  for (int i = 0; i < chain_checks_per_interval && is_needed(unchecked_); ++i, --unchecked_) {
    const Result<LogObject> object = repository_.read_log_object(next_.founding, unchecked_);
    if (!object && !is_unusable(object.error())) return object.error();
    const Sha256Digest expected =
        std::exchange(expected_hash_, object ? object->predecessor : Sha256Digest{});
    if (!object && is_damage(object.error())) {
      if (Status locked = repository_.lock().confirm(); !locked) return locked;
      environment_.notify("warning: " + object.error().message + "; a new base backup is needed");
      (object.error().code == ErrorCode::not_found ? missing_ : corrupt_) = unchecked_;
    }
    if (!object || expected == Sha256Digest{} || expected == object->hash) continue;
    if (Status locked = repository_.lock().confirm(); !locked) return locked;
    environment_.notify("warning: two runs wrote different logs, so the times from " +
                        log_object_name(next_.founding, unchecked_) +
                        " to the next base backup are lost");
    for (auto& [name, log] : next_.buckets)
      for (LogInterval& interval : log.intervals)
        if (interval.first <= unchecked_) cut_interval(interval, name, *object);
  }
  return {};
}

bool Follower::is_needed(std::uint64_t sequence) const {
  return std::ranges::any_of(next_.buckets, [&](const auto& entry) {
    const std::vector<LogInterval> growing = growing_intervals(entry.second);
    return !growing.empty() && growing.back().first <= sequence;
  });
}

bool Follower::is_intact(const LogInterval& interval) const {
  const auto needs = [&interval](std::uint64_t sequence) {
    return interval.first <= sequence && (interval.open || sequence <= interval.last);
  };
  return !needs(missing_) && !needs(corrupt_) && examined_.contains(interval.base);
}

// The others stay open in the log too, so they lose no time if the missing object returns.
std::vector<LogInterval> Follower::growing_intervals(const BucketLog& log) const {
  std::vector<LogInterval> growing;
  std::ranges::copy_if(log.intervals, std::back_inserter(growing),
                       [this](const LogInterval& each) { return each.open && is_intact(each); });
  return growing;
}

// From when the lag of a bucket without a growing interval counts. It comes from the log, so that a
// follower that keeps restarting or losing its cursor does not appear to keep up.
WallTime Follower::unrestorable_since(const BucketLog& log) const {
  WallTime time = log.since;
  for (const LogInterval& interval : log.intervals)
    if (is_intact(interval)) time = std::max(time, interval.to);
  return time;
}

std::vector<std::string> Follower::buckets_without_base() const {
  std::vector<std::string> names;
  for (const auto& [name, progress] : progress_) {
    const BucketLog& log = next_.buckets.at(name);
    if (!log.cursor.empty() && progress.bases.empty() && growing_intervals(log).empty())
      names.push_back(name);
  }
  return names;
}

std::uint64_t Follower::wanted_base() const {
  std::uint64_t position = 0;
  for (const std::string& name : buckets_without_base())
    position = std::max(position, next_.buckets.at(name).started);
  return position;
}

// A node that is behind may not list a bucket, so only the loss of its cursor ends its intervals.
void Follower::note_buckets() {
  for (auto& [name, log] : next_.buckets) {
    if (!log.followed) continue;
    log.followed = !log.cursor.empty() || std::ranges::binary_search(info_.history_buckets, name);
    if (log.followed) {
      progress_.try_emplace(name);
      continue;
    }
    environment_.notify("bucket " + name + " is no longer followed");
    progress_.erase(name);
    dirty_ = urgent_ = true;
  }
  for (const std::string& name : info_.history_buckets) {
    if (progress_.contains(name)) continue;
    if (progress_.size() >= followed_buckets_max || next_.buckets.size() >= log_buckets_max) {
      warn(limit_warning_, fmt::format("bucket {} and later ones are not followed: the limit is {} "
                                       "buckets, and {} with the dropped ones",
                                       name, followed_buckets_max, log_buckets_max));
      break;
    }
    progress_[name].waiting_since = info_.time;
    next_.buckets.try_emplace(name, BucketLog{.since = info_.time}).first->second.followed = true;
  }
}

Status Follower::check_destination() {
  const bool had_bases = wanted_base() == 0;
  if (had_bases && environment_.elapsed() < search_at_) return {};
  search_at_ = environment_.elapsed() + options_.interval;
  const Result<std::vector<std::string>> ids = repository_.backup_ids();
  if (!ids) return ids.error();
  const auto is_gone = [&](const std::string& id) { return std::ranges::count(*ids, id) == 0; };
  const bool lost_backups = std::ranges::any_of(examined_, is_gone);
  if (Status found = find_bases(*ids); !found) return found;
  if (lost_backups ||
      environment_.elapsed() >= listed_at_ + intervals_per_log_check * options_.interval) {
    Result<LogInventory> logs = repository_.list_logs();
    if (!logs) return logs.error();
    if (Status locked = repository_.lock().confirm(); !locked) return locked;
    note_log((*logs)[next_.founding]);
  }
  if (Status checked = check_chain(); !checked) return checked;
  // If the end of the log is missing, the next backup is a base only if it finds a newer object.
  if (had_bases && wanted_base() != 0) dirty_ = urgent_ = true;
  return {};
}

// Finds the newest missing object, and forgets the intervals of pruned bases.
void Follower::note_log(const std::vector<std::uint64_t>& present) {
  listed_at_ = environment_.elapsed();
  missing_ = next_.sequence - 1;
  for (auto at = present.rbegin(); at != present.rend() && *at >= missing_; ++at)
    missing_ = std::min(missing_, *at - 1);
  std::map<std::string, Duration> earlier = std::exchange(pruned_at_, {});
  const auto is_pruned = [&](const LogInterval& each) {
    if (examined_.contains(each.base) || present.empty() || present.front() < each.first)
      return false;
    pruned_at_.insert(*earlier.try_emplace(each.base, listed_at_).first);
    return listed_at_ - pruned_at_.at(each.base) >= pruned_base_grace;
  };
  std::vector<std::string> broken;
  for (auto& [name, log] : next_.buckets) {
    std::erase_if(log.intervals, is_pruned);
    // A base that waits for its adoption may be all that a prune has left.
    if (progress_.contains(name) && !progress_.at(name).bases.empty()) continue;
    if (!log.intervals.empty() && log.intervals.back().open &&
        log.intervals.back().first <= missing_)
      broken.push_back(name);
  }
  if (!broken.empty())
    environment_.notify(
        fmt::format("warning: {} is missing, so these buckets need a new base backup: {}",
                    log_object_name(next_.founding, missing_), some_names(broken)));
}

Status Follower::find_bases(const std::vector<std::string>& ids) {
  for (const std::string& id : ids) {
    if (examined_.contains(id)) continue;
    Status examined = examine_backup(id);
    if (!examined && !is_unusable(examined.error())) return examined;
    if (!examined)
      environment_.notify("warning: the log cannot build on a backup: " + examined.error().message);
  }
  examined_ = std::set<std::string>(ids.begin(), ids.end());
  return {};
}

// A backup is a base of the buckets whose cursors were in the log before it began.
Status Follower::examine_backup(const std::string& id) {
  const Result<ManifestIndex> index = repository_.read_index(manifest_name(id));
  if (!index) return index.error();
  const Summary& backup = index->summary;
  if (backup.founding != next_.founding || backup.log_sequence == 0) return {};
  // Its interval would not begin before that date, and the bucket would get no other base.
  if (backup.finished > info_.time + clock_difference_max) return {};
  const Result<Manifest> manifest = repository_.read_manifest(manifest_name(id));
  if (!manifest) return manifest.error();
  for (const BucketBackup& bucket : manifest->buckets) {
    const auto progress = progress_.find(bucket.info.name);
    if (progress == progress_.end()) continue;
    const BucketLog& log = next_.buckets.at(bucket.info.name);
    if (!log.cursor.empty() && log.started <= backup.log_sequence &&
        log.generation == bucket.info.generation &&
        std::ranges::count(log.intervals, id, &LogInterval::base) == 0)
      progress->second.bases.push_back({id, backup.log_sequence + 1, 0, backup.finished});
  }
  return {};
}

Result<bool> Follower::read_buckets() {
  std::vector<std::string> names;
  names.reserve(progress_.size());
  for (const auto& [name, progress] : progress_) names.push_back(name);
  std::mutex mutex;  // a read uses only fields of its own bucket that flush() leaves alone
  bool more = false;
  Status written;
  const Status read =
      run_parallel(names.size(), options_.base.workers, [&](std::size_t i, const auto&) -> Status {
        std::unique_lock lock(mutex);
        const BucketLog& log = next_.buckets.at(names[i]);
        lock.unlock();
        const Result<Reading> reading = read_bucket(names[i], log);
        lock.lock();
        if (!written) return written;
        if (environment_.interrupted()) return interruption();
        if (!reading) {
          reject(names[i], reading.error());
          return {};
        }
        accept(names[i], *reading);
        written = check_times(names[i], reading->page);
        if (!written) return written;
        more = more || reading->page.more;
        const std::size_t entries = std::max(log.points.size(), log.definitions.size());
        if (buffered_ >= options_.object_bytes || entries == log_entries_max) written = flush();
        return written;
      });
  if (!read) return read.error();
  return more;
}

Result<Follower::Reading> Follower::read_bucket(const std::string& name,
                                                const BucketLog& log) const {
  const Progress& progress = progress_.at(name);
  BucketGeneration bucket{name, log.generation};
  Reading reading;
  if (log.cursor.empty()) {
    const Result<BucketState> state = cluster_.bucket(name, false);
    if (!state) return state.error();
    bucket.generation = state->info.generation;
    reading.definition = state->info;
  }
  // The next read then proves that the cursor has outlasted the backups.
  if (!progress.bases.empty()) {
    const Result<ChangePage> now = cluster_.changes(bucket, "now");
    if (!now) return now.error();
    reading.base_clock = now->clock;
  }
  Result<ChangePage> page = cluster_.changes(bucket, log.cursor.empty() ? "now" : log.cursor);
  if (!page) return page.error();
  // A shard resets its own clock. That of an eventual bucket's rounds needs a new cursor.
  if (!log.strong && stamp_lead(log, *page) > round_distance_max)
    return Error{ErrorCode::stale_epoch, "the cluster's time has gone back"};
  reading.page = *std::move(page);
  const Duration read_at = environment_.elapsed();
  // After the changes, so that it has the tables to which they belong.
  if (reading.page.epoch != progress.epoch) {
    const Result<BucketState> state = cluster_.bucket(name, false);
    if (!state) return state.error();
    if (state->info.generation == bucket.generation) reading.definition = state->info;
  }
  reading.definition_time =
      reading.page.time +
      static_cast<WallTime>((environment_.elapsed() - read_at) / std::chrono::microseconds(1));
  return reading;
}

void Follower::accept(const std::string& name, const Reading& reading) {
  BucketLog& log = next_.buckets.at(name);
  Progress& progress = progress_.at(name);
  if (!std::exchange(progress.warning, {}).empty())
    environment_.notify("bucket " + name + " can be read again");
  if (log.cursor.empty()) {
    log.generation = reading.definition->generation;
    log.strong = reading.definition->strong;
    log.started = next_.sequence;
    log.since = std::min(log.since, reading.page.time);  // it may date from a clock step
    urgent_ = true;
  }
  if (reading.definition) {
    const std::string bytes = encode_definition(*reading.definition);
    if (std::exchange(progress.definition, bytes) != bytes) {
      log.definitions.push_back({reading.definition_time, bytes});
      buffered_ += bytes.size();
    }
    progress.epoch = reading.page.epoch;
  }
  for (LogInterval& base : std::exchange(progress.bases, {})) {
    base.from = std::max(base.from, reading.base_clock);
    add_interval(log, std::move(base));
  }
  if (append_page(log, reading.page, next_.sequence)) {
    if (const auto times = restorable_ranges(growing_intervals(log)); !times.empty())
      environment_.notify(
          fmt::format("bucket {} is restorable from {}", name, rfc3339(times.back().from)));
    urgent_ = true;
  }
  buffered_ += reading.page.changes.size();
  dirty_ = true;
}

Status Follower::check_times(const std::string& name, const ChangePage& page) {
  BucketLog& log = next_.buckets.at(name);
  if (page.resolved == 0) return {};
  const bool leads = stamp_lead(log, page) > stamp_lead_max;
  if (std::exchange(progress_.at(name).leads, leads) != leads && leads) {
    environment_.notify("warning: a clock error has dated the changes of bucket " + name +
                        " in the future, so it has no restorable time until that has ended");
    urgent_ = true;
  }
  // This cannot be undone, so a clock that is behind must not cause it.
  if (info_.time_state != TimeState::steady) return {};
  return retract_future(repository_, next_, name, std::max(page.time, environment_.wall()));
}

void Follower::reject(const std::string& name, const Error& error) {
  BucketLog& log = next_.buckets.at(name);
  if (error.code != ErrorCode::stale_epoch || log.cursor.empty()) {
    warn(progress_.at(name).warning,
         "cannot read the changes of bucket " + name + ": " + error.message);
    return;
  }
  environment_.notify("warning: the restorable interval of bucket " + name +
                      " ends: " + error.message);
  end_intervals(log);
  progress_.at(name) = Progress{progress_.at(name).waiting_since};
  // No object may have changes from both sides of a gap.
  dirty_ = urgent_ = true;
}

void Follower::report() {
  std::vector<FollowedRange> ranges;
  for (const auto& [name, progress] : progress_) {
    const BucketLog& log = next_.buckets.at(name);
    const std::vector<TimeRange> times = restorable_ranges(growing_intervals(log));
    const WallTime waiting_since = std::max(progress.waiting_since, unrestorable_since(log));
    const TimeRange newest = times.empty() ? TimeRange{0, waiting_since} : times.back();
    ranges.push_back({{name, log.generation}, newest.from, newest.to});
  }
  const Status sent = cluster_.report_follower(options_.destination, ranges);
  report_at_ = environment_.elapsed() + follower_report_interval;
  if (sent)
    report_warning_.clear();
  else
    warn(report_warning_,
         "the cluster's monitoring may not show this follower: " + sent.error().message);
}

void Follower::warn(std::string& last, const std::string& message) {
  if (std::exchange(last, message) != message && !environment_.interrupted())
    environment_.notify("warning: " + message);
}

}  // namespace ouro::backup
