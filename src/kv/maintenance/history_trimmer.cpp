#include "kv/maintenance/history_trimmer.hpp"

#include "kv/hints/arc_sync.hpp"
#include "runtime/coroutine.hpp"

#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

// In rounds of anti-entropy.
constexpr int history_sync_pause = 2;
constexpr int history_sync_timeout = 10;

}  // namespace

HistoryTrimmer::HistoryTrimmer(HintCollaborators with, HomeStore& home, const RepairLimits& limits)
    : Worker("history_trimmer", with.loop), with_(with), home_(home), round_(limits.interval) {
  home_.long_histories().kept_bytes = limits.history_bytes;
}

HistoryTrimmer::Clocks HistoryTrimmer::take_requested_clocks() {
  LongHistories& histories = home_.long_histories();
  Clocks clocks;
  for (const ArcId arc : std::exchange(histories.requested, {}))
    if (Result<DotSet> clock = home_.streams().visible_clock(arc))
      clocks[arc] = {home_.state().resets(arc), {std::move(*clock), histories.kept_bytes}};
  return clocks;
}

// An arc that fails is forgotten, because its next write requests it again.
Task<WorkerStep> HistoryTrimmer::step() {
  const Duration pause = history_sync_pause * round_;
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  Clocks earlier = std::exchange(synced_once_, take_requested_clocks());
  const auto cannot_sync = [&](const Clocks::value_type& entry) {
    const ArcId arc = entry.first;
    return arc.arc_count() != view->ring().arc_count() ||
           !view->replicas(arc.arc, arc.n).contains(with_.self) ||
           with_.reader.rebuilding().covers(arc);
  };
  ArcSyncOrder order{view->epoch(), {}, with_.self};
  for (Clocks* const clocks : {&earlier, &synced_once_}) {
    std::erase_if(*clocks, cannot_sync);
    for (const auto& entry : *clocks) order.arcs.insert(entry.first.arc);
  }
  if (order.arcs.empty()) co_return WorkerStep::idle(pause);

  ArcSync sync(with_.hints.parts(), view, std::move(order));
  for (const ArcSync::Round round : ArcSync::two_way_rounds) {
    if (closing()) co_return WorkerStep::idle(pause);
    co_await sync.run(round, with_.loop.clock().now() + history_sync_timeout * round_);
  }
  const PendingArcs& pending = sync.pending();
  const auto has_failed = [&pending](const Clocks::value_type& entry) {
    return pending.arcs.contains(entry.first.arc);
  };
  std::erase_if(earlier, has_failed);
  std::erase_if(synced_once_, has_failed);
  for (auto& [arc, clock] : earlier) home_.long_histories().stable[arc] = std::move(clock);
  if (pending.arcs.empty()) co_return WorkerStep::idle(pause);
  co_return WorkerStep::waiting(pending.reason, pause);
}

}  // namespace ouro::kv
