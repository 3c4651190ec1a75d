#include "kv/repair/stream_sharer.hpp"

#include "kv/transfer/hand_over.hpp"
#include "runtime/coroutine.hpp"

#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

/// Comparison intervals between two passes.
constexpr int sharing_intervals = 5;

}  // namespace

void StreamSharer::start_round(Nursery& nursery) {
  if (parts_.loop.clock().now() < due_) return;
  due_ = Instant::max();
  nursery.spawn(share_all());
}

bool StreamSharer::is_orphaned(ArcId arc) {
  const OwnedArc* const owned = arcs_.find(arc);
  if (owned == nullptr || parts_.home.state().settled(arc) || parts_.receiver.is_busy(arc))
    return false;
  Result<DotSet> available = parts_.home.streams().visible_clock(arc);
  if (!available) return false;
  for (const auto& [peer, record] : owned->ledger.peers)
    if (parts_.loop.peers().reachable(peer)) available->add(record.seen);
  return !record_beyond(arc, parts_.home.streams().passed(arc), *available).empty();
}

// An owner that has the ranges already responds at once, so nothing is remembered about it.
Task<void> StreamSharer::share_all() {
  const std::set<ArcId> before = std::exchange(orphaned_, {});
  const std::vector<ArcId> arcs = arcs_.ids();
  Status all;
  for (const ArcId arc : arcs) {
    if (!is_orphaned(arc)) continue;
    orphaned_.insert(arc);
    if (!before.contains(arc)) continue;  // the source may only be restarting
    const PullOrder order{arc, parts_.self, arcs_.view()->changed_at(arc.arc)};
    const std::vector<NodeId> owners = arcs_.find(arc)->readers;
    for (const NodeId owner : owners) {
      if (stopping_ || !parts_.loop.peers().reachable(owner)) continue;
      // After an error, the next pass asks again.
      const auto taken = co_await ask_to_take(parts_.loop, owner, order);
      if (!taken) all = taken.error();
    }
  }
  status_ = std::move(all);
  due_ = parts_.loop.clock().now() + sharing_intervals * parts_.limits.interval;
}

}  // namespace ouro::kv
