#include "strong/host/replica_set.hpp"

#include "base/hash.hpp"
#include "runtime/on_lane.hpp"
#include "strong/host/value_repair.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr Duration reconcile_pause = std::chrono::milliseconds(500);
constexpr Duration quiet_poll = std::chrono::milliseconds(5);

/// Whether open_replica() has durably marked or reset a damaged replica. Dropping its old entries
/// comes after that, and can fail on other corrupt blocks until their file is quarantined.
bool is_reset(const Result<StoredReplica>& opened) {
  return opened || opened.error().code == ErrorCode::corruption;
}

/// Shards never merge, so the metadata has lost the doubling. Its keys exist in no other shard.
bool is_unplaced_child(const cluster::View& view, ShardId id) {
  return std::ranges::any_of(view.parts().strong, [id](const auto& entry) {
    return entry.second.first_era == id.bucket && id.shard >= entry.second.count();
  });
}

}  // namespace

ReplicaSet::ReplicaSet(HostContext& host, std::function<bool(ShardId)> is_mine,
                       std::function<void()> changed)
    : host_(host), is_mine_(std::move(is_mine)), on_change_(std::move(changed)) {}

void ReplicaSet::attach() {
  attached_ = true;
  ++attachment_;
  refresh();
}

void ReplicaSet::detach() {
  attached_ = false;
  ++attachment_;
  while (!running_.empty()) retire(running_.begin()->first);
}

Replica* ReplicaSet::find(ShardId id) const {
  const auto at = running_.find(id);
  return at == running_.end() ? nullptr : at->second.get();
}

void ReplicaSet::retire(ShardId id) {
  auto replica = running_.extract(id);
  if (!replica) return;
  replica.mapped()->stop();
  retired_.insert(std::move(replica));
}

void ReplicaSet::refresh() {
  if (!attached_ || host_.closing) return;
  view_ = host_.parts.metadata.view();
  assigned_.clear();
  for (const auto& [name, bucket] : view_->parts().strong)
    for (unsigned shard = 0; shard < bucket.shards.size(); ++shard) {
      const ShardId id{bucket.first_era, shard};
      const cluster::ShardPlacement& placement = bucket.shards[shard];
      if (is_mine_(id) && std::ranges::binary_search(placement.replicas, host_.parts.self))
        assigned_[id] = {view_, &name, &bucket, &placement, &view_->bucket(name)};
    }
  std::vector<ShardId> outdated;
  for (const auto& [id, replica] : running_) {
    const auto at = assigned_.find(id);
    if (at == assigned_.end() ? replica->epoch() <= view_->epoch()
                              : replica->group() < at->second.placement->group) {
      outdated.push_back(id);
    } else if (at != assigned_.end()) {
      replica->assign(at->second);
      host_.request_turn(id);
    }
  }
  for (const ShardId id : outdated) retire(id);
  changed_ = true;
  if (!std::exchange(working_, true)) host_.nursery.spawn(run());
  if (has_work()) on_change_();
}

bool ReplicaSet::discard(const engine::Damage& damage) {
  // The same file comes again with a wider range if its damage has grown.
  const std::uint64_t name = hash64(damage.lost->end, hash64(damage.lost->start, damage.file));
  if (damaged_file_ != name) {
    damaged_file_ = name;
    lost_ = {damage.table, *damage.lost};
    for (const ShardId id : stored_) mark_if_damaged(id);
    for (const auto& [id, assignment] : assigned_) mark_if_damaged(id);
    refresh();
  }
  return attached_ && survey_tried_ && damaged_.empty();
}

void ReplicaSet::mark_if_damaged(ShardId id) {
  if (!damaged_file_ || !is_affected(replica_range(id), lost_.keys)) return;
  damaged_.insert(id);
  retire(id);
}

void ReplicaSet::repair(const std::vector<std::string>& keys) {
  std::map<ShardId, ValueRepair::Keys> by_replica;
  for (const std::string& key : keys) {
    const std::optional<ShardId> id = replica_of_key(key);
    if (!id || !running_.contains(*id)) continue;
    // Other slots are about to be dropped, or come again once they are in use.
    const std::string prefix = slot_prefix(*id, find(*id)->visible().slot);
    if (key.starts_with(prefix)) by_replica[*id].insert(key.substr(prefix.size()));
  }
  for (auto& [id, rows] : by_replica) find(id)->value_repair().start(std::move(rows));
}

void ReplicaSet::evict(ShardId id) {
  evicted_.insert(id);
  retire(id);
  refresh();
}

void ReplicaSet::report_failures(Report& report) const {
  for (const auto& [id, problem] : failures_)
    if (const auto at = assigned_.find(id); at != assigned_.end())
      report.replicas.push_back(
          {.bucket = *at->second.name, .shard = id.shard, .problem = problem});
}

Task<void> ReplicaSet::run() {
  while (changed_ && attached_ && !host_.closing) {
    changed_ = false;
    const bool done = co_await reconcile();
    if (done || host_.closing) continue;
    changed_ = true;
    co_await sleep_until(host_.parts.loop.clock(), host_.now() + reconcile_pause);
  }
  working_ = false;
}

// False if something failed and must be tried again.
Task<bool> ReplicaSet::reconcile() {
  if (!surveyed_) surveyed_ = co_await survey_disk();
  bool done = surveyed_;
  std::vector<ShardId> ids;  // those to open first
  ids.reserve(assigned_.size() + stored_.size());
  for (const auto& [id, assignment] : assigned_) ids.push_back(id);
  for (const ShardId id : stored_)
    if (!assigned_.contains(id)) ids.push_back(id);
  for (const ShardId id : ids) {
    if (running_.contains(id)) continue;
    co_await settle(id);
    if (!attached_ || host_.closing) break;
    Status changed;
    if (assigned_.contains(id))
      changed = co_await open(id);
    else
      changed = co_await remove(id);
    if (changed) {
      failures_.erase(id);
      continue;
    }
    done = false;
    if (std::exchange(failures_[id], changed.error().message).empty())
      host_.parts.log(true, fmt::format("msg=\"cannot open or delete a shard replica\" era={} "
                                        "shard={} cause={:?}",
                                        id.bucket, id.shard, changed.error().message));
  }
  std::erase_if(damaged_,
                [this](ShardId id) { return !assigned_.contains(id) && !stored_.contains(id); });
  co_return done;
}

// False if a table is unreadable. The other one and the view then name the replicas to be marked.
Task<bool> ReplicaSet::survey_disk() {
  bool complete = true;
  std::set<ShardId> found;
  for (engine::TableId table = shard_log_table; table <= shard_rows_table; ++table) {
    auto work = [&db = host_.db(), table] { return stored_replicas(db, table); };
    auto listing = on_lane<std::set<ShardId>>(*host_.storage.upkeep_lane, std::move(work));
    Result<std::set<ShardId>> ids = co_await std::move(listing);
    if (ids) found.merge(*ids);
    complete = complete && ids.has_value();
  }
  if (!complete)
    for (const auto& [id, assignment] : assigned_) found.insert(id);
  for (const ShardId id : found)
    if (is_mine_(id) && stored_.insert(id).second) mark_if_damaged(id);
  survey_tried_ = true;
  co_return complete;
}

// The disk must have all that the replica's predecessor wrote.
Task<void> ReplicaSet::settle(ShardId id) {
  while (retired_.contains(id) && !retired_.at(id)->is_quiet() && !host_.closing)
    co_await sleep_until(host_.parts.loop.clock(), host_.now() + quiet_poll);
  retired_.erase(id);
}

Task<Status> ReplicaSet::open(ShardId id) {
  const Assignment assignment = assigned_.at(id);
  const std::uint64_t attachment = attachment_;
  ReplicaOrder order{id,
                     assignment.placement->group,
                     assignment.placement->founders,
                     host_.parts.self,
                     assignment.view->epoch(),
                     damaged_.contains(id),
                     host_.parts.loop.random().next() | 1,
                     host_.parts.log_bytes / assigned_.size() / 2};
  // One attempt: by the time of another, the group may need the replica again.
  order.evicted = evicted_.erase(id) > 0;
  if (order.damaged) order.lost = lost_;
  const std::optional<std::uint64_t> file = damaged_file_;
  stored_.insert(id);
  auto work = [disk = host_.storage.disk, order] { return open_replica(disk, order); };
  auto opening = on_lane<StoredReplica>(*host_.storage.upkeep_lane, std::move(work));
  Result<StoredReplica> stored = co_await std::move(opening);
  if (order.damaged && is_reset(stored) && file == damaged_file_) damaged_.erase(id);
  if (!stored) co_return stored.error();
  changed_ = true;
  if (attachment != attachment_ || host_.closing || damaged_.contains(id)) co_return Status();
  running_[id] = std::make_shared<Replica>(host_, id, assignment, std::move(*stored));
  if (view_ != assignment.view) refresh();
  on_change_();
  co_return Status();
}

Task<Status> ReplicaSet::remove(ShardId id) {
  evicted_.erase(id);
  if (damaged_.contains(id)) {
    const ReplicaOrder order{
        .id = id, .damaged = true, .nonce = host_.parts.loop.random().next() | 1};
    auto reset = [disk = host_.storage.disk, order] { return open_replica(disk, order); };
    auto resetting = on_lane<StoredReplica>(*host_.storage.upkeep_lane, std::move(reset));
    const Result<StoredReplica> stored = co_await std::move(resetting);
    if (!is_reset(stored)) co_return stored.error();
    damaged_.erase(id);
  }
  if (is_unplaced_child(*view_, id)) co_return Status();
  auto work = [&db = host_.db(), id, epoch = view_->epoch()] {
    return delete_replica(db, id, epoch);
  };
  auto deleting = on_lane<bool>(*host_.storage.upkeep_lane, std::move(work));
  const Result<bool> deleted = co_await std::move(deleting);
  if (!deleted) co_return deleted.error();
  if (*deleted) stored_.erase(id);
  co_return Status();
}

}  // namespace ouro::strong
