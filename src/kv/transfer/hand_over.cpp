#include "kv/transfer/hand_over.hpp"

#include "base/check.hpp"
#include "kv/transfer/transfer_homes.hpp"
#include "kv/wire/call.hpp"
#include "kv/wire/wire_parts.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

/// The sender is the source.
void fields(auto& io, PullOrder& v) { io(v.arc, fixed_width(v.epoch), fixed_width(v.may_stream)); }

constinit const Rpc<PullOrder, void> PullOrder::rpc{
    wire_parts::canonical_codec<HandOverKind::take>,
    wire_parts::extensible_codec<HandOverKind::take_reply>, IfMalformed::refuse};

namespace {

/// A node that ends waits for the answer.
constexpr Duration taken_within = std::chrono::seconds(5);

Status check_heir(const HandOverTarget& heir, const PullOrder& order) {
  const cluster::View& view = *heir.view;
  const ArcId arc = order.arc;
  const bool known = arc.arc_count() == view.ring().arc_count() && arc.arc < arc.arc_count();
  if (known && view.changed_at(arc.arc) == order.epoch &&
      view.replicas(arc.arc, arc.n).contains(heir.self))
    return {};
  return Error{ErrorCode::stale_epoch,
               "the nodes do not agree on the owners of the arc: try again"};
}

}  // namespace

Task<Status> ask_to_take(Loop& loop, NodeId owner, PullOrder order) {
  return call(loop.peers(), owner, PeerLane::bulk, order, loop.clock().now() + taken_within);
}

Task<Status> hand_over(Loop& loop, HomeStore& home, std::shared_ptr<const cluster::View> view,
                       ArcId arc) {
  const cluster::Replicas owners = view->replicas(arc.arc, arc.n);
  if (owners.reads.empty() || home.state().dropping(arc)) co_return Status();
  Status taken = Error{ErrorCode::unreachable, "no owner of the arc can be reached"};
  PullOrder order;
  order.arc = arc;
  order.epoch = view->changed_at(arc.arc);
  std::vector<NodeId> heirs(owners.reads.begin(), owners.reads.end());
  const NodeId self = home.state().parts.self.node;
  check(!owners.contains(self));  // R15: a replica that receives writes has not finished
  std::ranges::stable_partition(heirs, [&](NodeId node) { return view->same_region(node, self); });
  // Who loses the arc in the running change may be gone before it has handed it on.
  if (view->phase(arc.arc) == cluster::ArcPhase::write_both && !owners.joint.empty())
    std::erase_if(heirs, [&](NodeId node) { return std::ranges::count(owners.joint, node) == 0; });
  // P5: a single heir may be the node that has the other copy of a write.
  const std::size_t needed = view->parts().forbids_single_copy && heirs.size() > 1 ? 2 : 1;
  std::set<NodeId> takers;
  // One owner may lag while the next has all: nothing is streamed before all were asked.
  for (const bool may_stream : {false, true}) {
    order.may_stream = may_stream;
    for (const NodeId owner : heirs) {
      if (takers.contains(owner) || !loop.peers().reachable(owner)) continue;
      taken = co_await ask_to_take(loop, owner, order);
      if (!taken) continue;
      takers.insert(owner);
      if (takers.size() < needed) continue;
      home.streams().note_handed_over(arc, order.epoch);
      co_return taken;
    }
  }
  if (taken) co_return Error{ErrorCode::unreachable, "only one owner has taken the arc over"};
  co_return taken;
}

Task<Status> answer_hand_over(HandOverTarget heir, NodeId from, PullOrder order) {
  if (Status owns = check_heir(heir, order); !owns) co_return owns;
  order.source = from;
  // A pull that makes progress outlasts the request. The sender asks again until it has ended.
  order.retry_time = taken_within;
  bool source_failed = false;
  const Result<Pulled> pulled = co_await heir.homes.pull(order, &source_failed);
  Status taken;
  if (pulled && pulled->stream_needed)
    taken = Error{ErrorCode::busy, "the dot log cannot identify the missing writes"};
  // What the source cannot read no later try will bring.
  if (!pulled && source_failed && pulled.error().code == ErrorCode::corruption)
    heir.statistics.hand_overs_damaged.add();
  else if (!pulled)
    taken = pulled.error();
  co_return taken;
}

}  // namespace ouro::kv
