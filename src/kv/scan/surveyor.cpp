#include "kv/scan/surveyor.hpp"

#include "kv/scan/page_requests.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <memory>
#include <utility>

namespace ouro::kv {

Task<Result<Backlog>> Surveyor::backlog_of(NodeId node, BacklogQuery query, Instant deadline) {
  const Collaborators& with = parts_.with;
  // Only scans note marks. Otherwise the OutageMonitor would mostly, but not always, forestall the
  // comparison of marks, and hide its faults from the simulator.
  const bool is_of_scan = !query.bucket.empty();
  Result<Backlog> backlog = Backlog();
  if (node == with.self) {
    backlog = co_await own_backlog(std::move(query), deadline);
  } else {
    // One late survey in the background must not make a node slow for the writes that follow.
    std::optional<PeerWatch::Call> watched;
    if (is_of_scan) watched.emplace(with.watch, node, CallKind::read);
    backlog = co_await call(with.loop.peers(), node, PeerLane::foreground, query, deadline);
    if (watched && (backlog || is_response(backlog.error()))) watched->answered();
  }
  if (backlog && is_of_scan) marks_[node] = backlog->mark;
  co_return backlog;
}

Task<Result<Backlog>> Surveyor::own_backlog(BacklogQuery query, Instant deadline) {
  const Collaborators& with = parts_.with;
  const bool lagging = is_lagging(query);
  Result<Backlog> backlog = Backlog();
  // Read before any(), so that a hint that is being stored shows in one of the two.
  const HintMark mark{parts_.boot, parts_.hints.arrivals()};
  const bool has_hints = parts_.hints.any();
  if (has_hints) {
    auto work = [&db = parts_.db, view = with.metadata.view(), query, self = with.self] {
      return read_backlog(db, *view, query, self);
    };
    const Deadline until{&with.loop.clock(), deadline};
    auto reading = on_lane<Backlog>(parts_.lane, disk_queue_, until, std::move(work));
    backlog = co_await std::move(reading);
  }
  if (!backlog) co_return backlog;
  backlog->lagging = lagging;
  if (!has_hints && !lagging) backlog->mark = mark;
  co_return backlog;
}

// Hints for a node that stays down are given to other replicas, and then only anti-entropy knows
// what the node lacks.
bool Surveyor::is_lagging(const BacklogQuery& query) const {
  const Collaborators& with = parts_.with;
  const std::shared_ptr<const cluster::View> view = with.metadata.view();
  const Reachable reachable = [&with](NodeId node) { return with.loop.peers().reachable(node); };
  const unsigned family = view->bucket(query.bucket).family();
  const std::uint32_t arcs = view->ring().arc_count();
  if (query.token) return with.homes.behind({view->arc_of(*query.token), family, arcs}, reachable);
  for (ring::Arc arc = 0; arc < arcs; ++arc)
    if (with.homes.behind({arc, family, arcs}, reachable)) return true;
  return false;
}

}  // namespace ouro::kv
