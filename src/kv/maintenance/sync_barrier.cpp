#include "kv/maintenance/sync_barrier.hpp"

#include "kv/hints/hint_desk.hpp"
#include "kv/repair/region_backlog.hpp"
#include "kv/repair/repair_limits.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

// In rounds of anti-entropy.
constexpr int between_looks = 5;
constexpr int between_calls = 600;
constexpr int between_backlog_samples = 60;
/// A write from another region is fetched by one replica first, and from that by the others.
constexpr int rounds_between_regions = 5;

/// To compare every clock twice, and to fetch what was on its way.
int rounds_to_answer(const cluster::View& view) {
  const std::size_t clocks = view.ring().arc_count() * view.families().size();
  return 5 + (view.has_regions() ? rounds_between_regions : 0) +
         static_cast<int>(2 * clocks / RepairLimits().marks);
}

bool has_counters(const cluster::View& view) {
  return std::ranges::any_of(view.bucket_classes(), [](const auto& bucket) {
    return bucket.second.type == cluster::BucketType::counter;
  });
}

/// Whether another region holds data and none of its nodes that do is reachable.
bool misses_region(const cluster::View& view, NodeId self, const Peers& peers) {
  std::map<cluster::RegionId, bool> reached;
  for (const cluster::Node& node : view.nodes())
    if (view.may_hold(node) && !view.same_region(node.id, self))
      reached[node.region] = reached[node.region] || peers.reachable(node.id);
  return std::ranges::any_of(reached, [](const auto& region) { return !region.second; });
}

/// Of the tokens in the arcs that `self` owns, the share that precedes `token`.
double owned_share_before(const cluster::View& view, NodeId self, ring::Token token) {
  const std::uint32_t count = view.ring().arc_count();
  double before = 0, all = 0;
  for (const unsigned family : view.families()) {
    for (ring::Arc arc = 0; arc < count; ++arc) {
      if (!view.replicas(arc, family).contains(self)) continue;
      const TokenRange tokens = tokens_of({arc, family, count});
      all += static_cast<double>(tokens.last - tokens.first);
      before += static_cast<double>(std::clamp(token, tokens.first, tokens.last) - tokens.first);
    }
  }
  return all > 0 ? before / all : 1;
}

}  // namespace

SyncBarrier::SyncBarrier(Parts parts)
    : Worker("sync_barrier", parts.with.loop, between_looks * parts.round),
      parts_(parts),
      due_(parts.with.loop.clock().now() + between_calls * parts.round),
      pause_(between_looks * parts.round) {}

Task<void> SyncBarrier::close() {
  parts_.former_keys.close();
  co_await Worker::close();
}

Task<WorkerStep> SyncBarrier::step() {
  const std::shared_ptr<const cluster::View> view = parts_.with.metadata.view();
  co_await measure_backlog(view);
  if (closing()) co_return WorkerStep::idle(pause_);
  if (!is_due(*view)) {
    Status surveyed;
    if (FormerKeys::may_exist(*view) && check_possible(*view))
      surveyed = co_await parts_.former_keys.find_drained(view);
    co_return WorkerStep::of(surveyed, pause_);
  }
  if (const Status possible = check_possible(*view); !possible)
    co_return WorkerStep::of(possible, pause_);
  const Status called = co_await call(view);
  if (!called) {
    // Each try has all hints for this node offered again, also those that it refuses.
    pause_ = std::min(2 * pause_, between_calls * parts_.round);
    // A timeout says which writes are still missing, and is no fault of this worker.
    if (called.error().code == ErrorCode::timeout)
      co_return WorkerStep::waiting(called.error().message, pause_);
    co_return WorkerStep::of(called, pause_);
  }
  pause_ = between_looks * parts_.round;
  called_at_ = view->epoch();
  due_ = parts_.with.loop.clock().now() + between_calls * parts_.round;
  co_return WorkerStep::idle(pause_);
}

Task<void> SyncBarrier::measure_backlog(std::shared_ptr<const cluster::View> view) {
  const HintCollaborators& with = parts_.with;
  if (!view->has_regions() || !misses_region(*view, with.self, with.loop.peers())) {
    if (std::exchange(backlog_due_, Instant()) != Instant()) backlog_.publish(nullptr);
    co_return;
  }
  if (with.loop.clock().now() < backlog_due_) co_return;
  backlog_due_ = with.loop.clock().now() + between_backlog_samples * parts_.round;
  const WallTime now = with.time();
  const RegionBacklogQuery query{now - std::min(now, ExpiryHorizon::delay), parts_.horizon.time()};
  auto work = [&db = parts_.db, query, view, self = with.self] {
    return sample_backlog(
        db, query, [&](ring::Token token) { return owned_share_before(*view, self, token); });
  };
  auto sampling = on_lane<RegionBacklog>(parts_.lane, std::move(work));
  const Result<RegionBacklog> found = co_await std::move(sampling);
  if (found) backlog_.publish(std::make_shared<const RegionBacklog>(*found));
}

RegionBacklog SyncBarrier::backlog() const {
  const auto backlog = backlog_.read();
  return backlog.get() != nullptr ? *backlog : RegionBacklog();
}

bool SyncBarrier::is_due(const cluster::View& view) const {
  if (!view.stays(parts_.with.self)) return false;
  return parts_.with.loop.clock().now() >= due_ ||
         (view.epoch() != called_at_ && FormerKeys::may_exist(view));
}

Status SyncBarrier::check_possible(const cluster::View& view) const {
  const HintCollaborators& with = parts_.with;
  if (view.target()) return Error{ErrorCode::busy, "a topology change is running"};
  if (parts_.arrivals.suffice(with.loop.clock().now()))
    return Error{ErrorCode::busy, "hints are being delivered to this node"};
  for (const cluster::Node& node : view.nodes())
    if (node.id != with.self && view.may_hold(node) && !with.loop.peers().reachable(node.id))
      return Error{ErrorCode::unreachable, node.name + " is unreachable"};
  return {};
}

/// Waits until `target` has all that this node has or, if it is this node, all that any member has.
Task<Status> SyncBarrier::level(const cluster::View& view, NodeId target) {
  const HintCollaborators& with = parts_.with;
  if (closing()) co_return Error{ErrorCode::closed, "this node is shutting down"};
  const Instant deadline = with.loop.clock().now() + rounds_to_answer(view) * parts_.round;
  if (target == with.self) co_return co_await with.hints.sync(target, deadline);
  co_return co_await with.hints.bring_level(target, deadline);
}

Task<Status> SyncBarrier::call(std::shared_ptr<const cluster::View> view) {
  const NodeId self = parts_.with.self;
  const WallTime then = parts_.horizon.time();
  std::vector<NodeId> targets;
  // An owner that lacks the delete of a counter may still continue its share, which needs the
  // floor.
  if (has_counters(*view)) {
    targets.push_back(self);
    for (const cluster::Node& node : view->nodes())
      if (node.id != self && view->may_hold(node)) targets.push_back(node.id);
  }
  // Twice: a hint, or a left arc, may have gone to an owner that had answered already.
  targets.insert(targets.end(), 2, self);
  for (const NodeId target : targets) {
    const Status reached = co_await level(*view, target);
    if (!reached) co_return reached;
  }
  if (closing()) co_return Error{ErrorCode::closed, "this node is shutting down"};
  parts_.horizon.heard_all(then);
  co_return co_await parts_.former_keys.move_all(std::move(view));
}

}  // namespace ouro::kv
