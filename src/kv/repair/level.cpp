// When does another owner have all that this node has?
#include "kv/repair/anti_entropy.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration look_again = std::chrono::milliseconds(100);

}  // namespace

Task<Lacking> AntiEntropy::wait_for_level(NodeId peer, Instant deadline, std::stop_token stop) {
  Clock& clock = parts_.loop.clock();
  const Instant since = clock.now();
  std::shared_ptr<const cluster::View> at;
  std::vector<ArcClock> had;
  while (true) {
    look_at_ring();
    // Other arcs, or other owners.
    if (at != view_) had = clocks_shared_with(peer);
    at = view_;
    Lacking now = lacking(peer, had, since);
    if (now == Lacking() || closing_ || stop.stop_requested() || clock.now() >= deadline)
      co_return now;
    if (!now.away && shared_.contains(peer) && comparing_.insert(peer).second)
      nursery_.spawn(compare(peer, next_arcs(peer)));
    co_await sleep_until(clock, std::min(deadline, clock.now() + look_again));
  }
}

/// Those that wait to be handed over (kv/transfer/hand_over.hpp): they may hold what no owner has.
std::vector<ArcId> AntiEntropy::left_arcs(const cluster::View& view) const {
  std::vector<ArcId> arcs = parts_.home.state().stored_arcs();
  std::erase_if(arcs, [&](ArcId arc) {
    return arc.arc_count() != view.ring().arc_count() || parts_.home.state().dropping(arc) ||
           view.replicas(arc.arc, arc.n).contains(parts_.self);
  });
  return arcs;
}

std::vector<ArcClock> AntiEntropy::clocks_shared_with(NodeId peer) const {
  std::vector<ArcClock> clocks;
  const auto shared = shared_.find(peer);
  if (shared == shared_.end()) return clocks;
  for (const ArcId arc : shared->second)
    if (Result<DotSet> mine = parts_.home.streams().visible_clock(arc))
      clocks.push_back({arc, std::move(*mine)});
  return clocks;
}

// What it had before a comparison that began earlier it may have lost since, with its disk.
Lacking AntiEntropy::lacking(NodeId peer, const std::vector<ArcClock>& had, Instant since) const {
  Lacking lacking;
  lacking.away = !parts_.loop.peers().reachable(peer);
  for (const auto& [arc, clock] : had) {
    const auto ledger = ledgers_.find(arc);
    if (ledger == ledgers_.end()) continue;
    const auto record = ledger->second.peers.find(peer);
    const bool compared = record != ledger->second.peers.end();
    if (compared) lacking.writes += record->second.lacks(clock);
    if (!compared || record->second.asked < since) ++lacking.unknown;
  }
  for (const ArcId arc : left_arcs(*view_))
    if (view_->replicas(arc.arc, arc.n).contains(peer)) ++lacking.unknown;
  return lacking;
}

}  // namespace ouro::kv
