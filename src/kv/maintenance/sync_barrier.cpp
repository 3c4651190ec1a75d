#include "kv/maintenance/sync_barrier.hpp"

#include "cluster/state/holder_sets.hpp"
#include "kv/hints/hint_service.hpp"
#include "kv/repair/region_backlog.hpp"
#include "kv/repair/repair_limits.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <span>
#include <string>
#include <utility>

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

bool has_counters_or_documents(const cluster::View& view) {
  return std::ranges::any_of(view.bucket_classes(), [](const auto& bucket) {
    return bucket.second.type == cluster::BucketType::counter ||
           bucket.second.type == cluster::BucketType::document;
  });
}

/// Whether another region holds data and none of its nodes that do is reachable.
bool misses_region(const cluster::View& view, NodeId self, const Peers& peers) {
  std::map<cluster::RegionId, bool> reached;
  for (const cluster::Node& node : view.nodes())
    if (view.is_in_ring(node) && !view.same_region(node.id, self))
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
  // A backoff is spent in slices, because it ends when the holders change.
  const Duration interval = between_looks * parts_.round;
  for (Duration waited = interval; waited < pause_ && !closing(); waited += interval) {
    const std::shared_ptr<const cluster::View> latest = parts_.with.metadata.view();
    if (latest->parts().holders.changed_at > pass_epoch_ || !latest->stays(parts_.with.self))
      pause_ = interval;
    else
      co_await rest(interval);
  }
  if (closing()) co_return WorkerStep::idle(interval);
  const std::shared_ptr<const cluster::View> view = parts_.with.metadata.view();
  co_await measure_backlog(view);
  if (closing()) co_return WorkerStep::idle(interval);
  const bool stays = view->stays(parts_.with.self);
  if (stays) begin_pass_if_due(*view);
  Status surveyed;
  if (FormerKeys::may_exist(*view) && !view->target())
    surveyed = co_await parts_.former_keys.find_drained(view);
  if (!stays || !in_pass_ || closing()) co_return WorkerStep::of(surveyed, interval);
  WorkerStep passed = co_await continue_pass(view);
  WorkerStep survey = WorkerStep::of(surveyed, interval);
  co_return !surveyed && survey.state > passed.state ? std::move(survey) : std::move(passed);
}

Task<WorkerStep> SyncBarrier::continue_pass(std::shared_ptr<const cluster::View> view) {
  const NodeId self = parts_.with.self;
  const Duration interval = between_looks * parts_.round;
  const cluster::ArcBitmap own = cluster::replicated_arcs(*view, self);
  ArcSync sync(parts_.with.hints.parts(), view, {view->epoch(), own.without(synced_), self});
  const cluster::ArcBitmap tried = sync.passed();
  const WallTime then = parts_.horizon.time();
  const PendingArcs pending = co_await sync_arcs(*view, sync);
  if (closing()) co_return WorkerStep::idle(interval);
  cluster::ArcBitmap done = tried.without(pending.arcs);
  parts_.horizon.heard_all(then, done, view->ring().arc_count(), own);
  const bool has_failed = done != tried;
  done.insert(synced_);
  Status moved;
  // The epoch that ends a change begins another pass.
  if ((done != synced_ || pending.arcs.empty()) && !view->target())
    moved = co_await parts_.former_keys.move_all(view, done);
  // Each try is work for all holders.
  pause_ = has_failed || !moved ? std::min(2 * pause_, between_calls * parts_.round) : interval;
  if (!moved) co_return WorkerStep::of(moved, interval);
  synced_ = std::move(done);
  in_pass_ = !pending.arcs.empty();
  if (!in_pass_) co_return WorkerStep::idle(interval);
  co_return WorkerStep::waiting(pending.reason + (synced_.empty() ? "" : "; other arcs are synced"),
                                interval);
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

void SyncBarrier::begin_pass_if_due(const cluster::View& view) {
  const Instant now = parts_.with.loop.clock().now();
  const bool is_outdated = in_pass_ && view.parts().holders.changed_at > pass_epoch_;
  const bool has_former_keys =
      view.epoch() != pass_epoch_ && !view.target() && FormerKeys::may_exist(view);
  // A pass without a steady time has released nothing, so it is repeated once there is one.
  const WallTime horizon = parts_.horizon.time();
  const auto period =
      static_cast<WallTime>(between_calls * parts_.round / std::chrono::microseconds(1));
  const bool is_due = now >= due_ || horizon > pass_horizon_.value_or(horizon) + period;
  if (!is_due && !is_outdated && !has_former_keys) return;
  pass_horizon_ = horizon;
  due_ = now + between_calls * parts_.round;
  in_pass_ = true;
  pass_epoch_ = view.epoch();
  synced_ = {};
}

Instant SyncBarrier::round_deadline(const cluster::View& view) const {
  return parts_.with.loop.clock().now() + rounds_to_answer(view) * parts_.round;
}

Task<PendingArcs> SyncBarrier::sync_arcs(const cluster::View& view, ArcSync& sync) {
  std::span<const ArcSync::Round> rounds = ArcSync::usual_rounds;
  // An owner that lacks the delete of a counter may still continue its share, which needs the
  // floor. The same goes for the records of a document.
  if (has_counters_or_documents(view)) rounds = ArcSync::two_way_rounds;
  for (const ArcSync::Round round : rounds) {
    if (closing() || sync.passed().empty()) break;
    co_await sync.run(round, round_deadline(view));
  }
  co_return sync.pending();
}

}  // namespace ouro::kv
