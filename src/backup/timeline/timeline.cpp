#include "backup/timeline/timeline.hpp"

#include "backup/operations/bucket_types.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::backup {
namespace {

/// The only one that recurs: a cluster forgets the names of dropped buckets.
constexpr std::uint64_t first_generation = 1;

/// Adds the life if it is new. Backups that overlap can have the lives in either order.
Life& find_life(std::vector<Life>& lives, LifeId id) {
  for (auto life = lives.rbegin(); life != lives.rend(); ++life) {
    if (life->id.cluster != id.cluster) continue;
    if (life->id.generation == 0) life->id = id;
    if (life->id == id || id.generation == 0) return *life;
    if (id.generation == first_generation) break;
  }
  return lives.emplace_back(Life{id});
}

}  // namespace

void ClusterLog::set_head(LogObject object) {
  head = std::move(object);
  for (auto& [name, bucket] : head.buckets) {
    std::string().swap(bucket.changes);  // frees them
    for (const LogInterval& interval : bucket.intervals)
      if (interval.to != 0) intervals_by_base[interval.base].emplace_back(name, interval);
  }
}

void Timeline::add_backup(std::size_t backup, const Manifest* manifest) {
  const Summary& added = summary(backup);
  std::map<std::string, std::pair<LifeId, Snapshot>> saved;
  if (manifest != nullptr) {
    add_lineage(*manifest);
    for (const BucketBackup& bucket : manifest->buckets) {
      Snapshot snapshot{backup, 0, holds_tables(bucket.info)};
      for (const Segment& segment : bucket.segments) snapshot.keys += segment.keys;
      saved[bucket.info.name] = {{added.identity(), bucket.info.generation}, snapshot};
    }
  }
  for (auto& [founding, log] : logs)
    for (auto& [name, interval] : std::exchange(log.intervals_by_base[added.id], {})) {
      auto& [id, snapshot] =
          saved.try_emplace(name, LifeId{founding}, Snapshot{backup}).first->second;
      snapshot.intervals.push_back(std::move(interval));
    }
  if (added.origin == BackupOrigin::whole_base || added.is_partial_base())
    follower_bases.insert(backup);
  // Without an origin, the first backup of a followed life counts as the follower's, unless a prune
  // has made it the first.
  const auto log = logs.find(added.founding);
  const bool may_be_base =
      added.origin == BackupOrigin::unrecorded && added.log_sequence != 0 && log != logs.end() &&
      (log->second.sequences.front() == 1 || backups_of(added.founding).front() != backup);
  for (auto& [name, entry] : saved) {
    Life& life = find_life(buckets[name].lives, entry.first);
    if (may_be_base && life.snapshots.empty() && log->second.head.buckets.contains(name))
      follower_bases.insert(backup);
    life.snapshots.push_back(std::move(entry.second));
  }
}

void Timeline::add_lineage(const Manifest& manifest) {
  for (const BucketBackup& bucket : manifest.buckets) {
    const LifeId life{manifest.summary.identity(), bucket.info.generation};
    if (bucket.parent.generation != 0 && bucket.parent != life)
      buckets[bucket.info.name].lineage.push_back({life, bucket.parent, manifest.summary.started});
  }
}

std::vector<std::size_t> Timeline::backups_of(std::uint64_t cluster) const {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < catalog.size(); ++i)
    if (summary(i).identity() == cluster) found.push_back(i);
  return found;
}

std::vector<const Life*> Timeline::lives_of(const std::string& bucket,
                                            std::uint64_t cluster) const {
  std::vector<const Life*> found;
  if (buckets.contains(bucket))
    for (const Life& life : buckets.at(bucket).lives)
      if (life.id.cluster == cluster) found.push_back(&life);
  return found;
}

SavedStates Timeline::contents(std::size_t backup) const {
  const std::size_t oldest = parts_of(catalog, backup).back();
  SavedStates states;
  for (const auto& [name, bucket] : buckets)
    for (const Life* const life : lives_of(name, summary(backup).identity())) {
      auto last = std::ranges::upper_bound(life->snapshots, backup, {}, &Snapshot::backup);
      if (last == life->snapshots.begin()) continue;
      --last;
      if (last->backup >= oldest) states[name] = state_in(*life, *last);
    }
  return states;
}

SavedState Timeline::newest_state(const Life& life) const {
  const SavedState saved = state_in(life, life.snapshots.back());
  const std::optional<SavedState> logged = logged_state(life, latest_time);
  return logged && (saved.time <= logged->time || saved.time > latest_date) ? *logged : saved;
}

std::vector<TimeRange> Timeline::ranges(const std::string& bucket, std::uint64_t cluster,
                                        const std::set<std::size_t>& without) const {
  std::vector<LogInterval> intervals;
  for (const Life* const life : lives_of(bucket, cluster))
    for (const Snapshot& snapshot : life->snapshots)
      if (catalog[snapshot.backup].complete() && !without.contains(snapshot.backup))
        std::ranges::copy(snapshot.intervals, std::back_inserter(intervals));
  return restorable_ranges(intervals);
}

std::optional<SavedState> logged_state(const Life& life, WallTime time, const Snapshot* base) {
  std::optional<SavedState> state;
  for (const Snapshot& snapshot : life.snapshots) {
    if (base != nullptr && base != &snapshot) continue;
    for (const LogInterval& each : snapshot.intervals) {
      const bool covers = time == latest_time || (each.from <= time && time <= each.to);
      if (covers && (!state || state->interval->first <= each.first))
        state = {&life, &snapshot, std::min(time, each.to), &each};
    }
  }
  return state;
}

}  // namespace ouro::backup
