#include "kv/hints/arc_sync.hpp"

#include "cluster/fan_out.hpp"
#include "cluster/state/holder_sets.hpp"
#include "kv/flow/epochs.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr Duration hint_poll_interval = std::chrono::milliseconds(250);
/// The part of a holder's time that is left for its response.
constexpr Duration arc_sync_reply_time = std::chrono::milliseconds(500);

/// The arcs of `order` that are between two lists, or have changed their phase since its epoch.
cluster::ArcBitmap moving_arcs(const cluster::View& view, const ArcSyncOrder& order) {
  cluster::ArcBitmap moving;
  for (ring::Arc arc = 0; view.target() && arc < view.ring().arc_count(); ++arc) {
    const cluster::ArcPhase phase = view.phase(arc);
    const bool rests = phase == cluster::ArcPhase::before || phase == cluster::ArcPhase::after;
    if (order.arcs.contains(arc) && (!rests || view.changed_at(arc) > order.epoch))
      moving.insert(arc);
  }
  return moving;
}

/// Returns those of `arcs` that have had hints all the time until `deadline`.
Task<Result<cluster::ArcBitmap>> wait_for_hints(const HintService::Parts& parts,
                                                std::shared_ptr<const cluster::View> view,
                                                cluster::ArcBitmap arcs, Instant deadline) {
  Clock& clock = parts.loop.clock();
  while (true) {
    Result<cluster::ArcBitmap> hinted = co_await parts.reader.hinted_arcs(view, arcs);
    if (!hinted || hinted->empty() || clock.now() >= deadline || parts.shutdown.stop_requested())
      co_return hinted;
    arcs = *std::move(hinted);
    co_await sleep_until(clock, std::min(deadline, clock.now() + hint_poll_interval));
  }
}

Task<void> note_lacking(Task<Lacking> waiting, cluster::ArcBitmap arcs, std::string owner,
                        PendingArcs& pending) {
  const Lacking lacking = co_await std::move(waiting);
  const cluster::ArcBitmap level = arcs.without(lacking.arcs);
  pending.add(arcs.without(level),
              owner + (lacking.away ? " is unreachable" : " has not caught up yet"));
}

}  // namespace

Task<Result<std::shared_ptr<const cluster::View>>> view_with_holders_of(
    const HintService::Parts& parts, Epoch epoch, Instant deadline) {
  const bool reached = co_await reach_epoch(parts.metadata, parts.loop.clock(), epoch, deadline);
  if (!reached) co_return Error{ErrorCode::stale_epoch, "the node's metadata is behind"};
  std::shared_ptr<const cluster::View> view = parts.metadata.view();
  if (view->parts().holders.changed_at > epoch)
    co_return Error{ErrorCode::stale_epoch, "the holders of arcs have changed"};
  co_return view;
}

Task<Result<PendingArcs>> pass_on_arcs(const HintService::Parts& parts, ArcSyncOrder order,
                                       Instant deadline) {
  Clock& clock = parts.loop.clock();
  const Duration time = deadline - clock.now();
  const Instant until = deadline - std::min(arc_sync_reply_time, time / 4);
  const auto view = co_await view_with_holders_of(parts, order.epoch, until);
  if (!view) co_return view.error();
  // Hints that stay must leave the other arcs enough time.
  const Result<cluster::ArcBitmap> hinted =
      co_await wait_for_hints(parts, *view, order.arcs, clock.now() + time / 4);
  if (!hinted) co_return hinted.error();
  PendingArcs pending;
  pending.add(*hinted, "hints are not delivered yet");
  std::vector<Task<void>> waits;
  for (const auto& [owner, arcs] :
       cluster::arcs_by_owner(**view, order.arcs.without(*hinted), order.replica)) {
    if (owner == parts.self || (!order.to_all_owners && owner != order.replica)) continue;
    for (const HintService::Shard& at : parts.shards)
      waits.push_back(note_lacking(
          on_executor(at.loop->executor(), at.wait_for_level(owner, until, parts.shutdown, arcs)),
          arcs, (*view)->node(owner)->name, pending));
  }
  co_await when_all(clock, std::move(waits));
  const auto latest = co_await view_with_holders_of(parts, order.epoch, until);
  if (!latest) co_return latest.error();
  pending.add(moving_arcs(**latest, order), "a topology change is running");
  co_return pending;
}

ArcSync::ArcSync(const HintService::Parts& parts, std::shared_ptr<const cluster::View> view,
                 ArcSyncOrder order, NodeId without)
    : parts_(parts),
      view_(std::move(view)),
      order_(std::move(order)),
      holders_(cluster::arcs_by_holder(*view_, order_.arcs, order_.replica)) {
  holders_.erase(without);
  for (const auto& [node, arcs] : holders_)
    if (node != parts_.self && !parts_.loop.peers().reachable(node))
      pending_.add(arcs, view_->node(node)->name + " is unreachable");
  pending_.add(moving_arcs(*view_, order_), "a topology change is running");
}

Task<void> ArcSync::run(Round round, Instant deadline) {
  cluster::FanOut<PendingArcs> fan_out(parts_.loop, parts_.nursery, parts_.self, deadline);
  std::map<NodeId, cluster::ArcBitmap> open;
  for (const auto& [node, held] : holders_) {
    if (round == Round::push && node != parts_.self) continue;
    if (round == Round::former_holders && view_->stays(node)) continue;
    ArcSyncOrder order = order_;
    order.arcs = held.without(pending_.arcs);
    order.to_all_owners = order.to_all_owners || round == Round::push;
    if (order.arcs.empty()) continue;
    open[node] = order.arcs;
    fan_out.send(node, PeerLane::foreground, std::move(order),
                 std::bind_front(pass_on_arcs, std::cref(parts_)));
  }
  const cluster::WaitPolicy until_shutdown{.stop = parts_.shutdown};
  co_await fan_out.wait(until_shutdown);
  for (const auto& [node, request, reply] : fan_out.take())
    pending_.add(reply ? reply->arcs : open[node],
                 view_->node(node)->name + ": " + (reply ? reply->reason : reply.error().message));
  for (const auto& late : fan_out.pending())
    pending_.add(open[late.node], view_->node(late.node)->name + " did not respond in time");
}

}  // namespace ouro::kv
