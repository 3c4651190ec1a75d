#include "kv/hints/fallback_choice.hpp"

#include "kv/hints/hint_wire.hpp"
#include "kv/wire/call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::kv {

std::vector<NodeId> holders_of(const cluster::View& view, ArcId arc, cluster::RegionId region) {
  std::vector<NodeId> nodes = fallbacks_of(view, arc, region);
  const auto [reads, writes, joint] = view.replicas(arc.arc, arc.n);
  if (joint.empty()) return nodes;
  const auto add = [&](std::span<const NodeId> in, std::span<const NodeId> not_in) {
    for (const NodeId node : in)
      if (std::ranges::find(not_in, node) == not_in.end() && view.stays(node) &&
          view.region_of(node) == region)
        nodes.push_back(node);
  };
  add(writes, joint);
  add(joint, writes);
  return nodes;
}

std::vector<NodeId> hint_sources(const cluster::View& view, ArcId arc, cluster::RegionId region) {
  std::vector<NodeId> nodes = fallbacks_of(view, arc, region);
  const cluster::Replicas replicas = view.replicas(arc.arc, arc.n);
  const bool is_bounded = view.parts().holders.fallback_nodes == cluster::FallbackNodes::n;
  for (const NodeId node : view.holders(arc.arc, arc.n))
    if ((is_bounded || !view.stays(node)) && view.region_of(node) == region &&
        !replicas.contains(node) && std::ranges::count(nodes, node) == 0)
      nodes.push_back(node);
  return nodes;
}

std::size_t votes_possible(const Placed& placed, std::span<const NodeId> list, NodeId self,
                           bool sloppy, const Reachable& reachable) {
  const cluster::View& view = *placed.view;
  const auto there = [&](NodeId node) { return node == self || reachable(node); };
  const auto count = [&](const auto& nodes) {
    return static_cast<std::size_t>(std::ranges::count_if(nodes, there));
  };
  std::size_t votes = 0;
  for (const std::span<const NodeId> part : view.by_region(list)) {
    const std::size_t reached = count(part);
    // In another region, only a replica can pass the write on to fallback nodes.
    const bool has_relay = reached > 0 || view.same_region(part.front(), self);
    std::vector<NodeId> holders;
    if (sloppy && has_relay && reached < part.size())
      holders = holders_of(view, placed.arc, view.region_of(part.front()));
    std::erase_if(holders, [&](NodeId node) { return std::ranges::count(part, node) > 0; });
    votes += std::min(part.size(), reached + count(holders));
  }
  return votes;
}

std::vector<NodeId> other_keepers(const cluster::View& view, const HintKey& key, NodeId self) {
  const ring::Arc arc = view.arc_of(key.token);
  std::vector<NodeId> keepers =
      fallbacks_of(view, {arc, key.n, view.ring().arc_count()}, view.region_of(self));
  for (const cluster::Node& node : view.nodes())
    if (view.stays(node.id) && std::ranges::find(keepers, node.id) == keepers.end())
      keepers.push_back(node.id);
  // An owner has or gets the write itself: what is kept there too is no second copy.
  const cluster::Replicas owners = view.replicas(arc, key.n);
  const auto is_unfit = [&](NodeId node) {
    return node == self || node == key.target || owners.contains(node) ||
           !view.same_region(node, self) || !view.is_assigned(node, arc, key.n);
  };
  std::erase_if(keepers, is_unfit);
  return keepers;
}

bool casts_no_vote(const cluster::Replicas& replicas, NodeId holder) {
  return replicas.joint.empty() && replicas.contains(holder);
}

FallbackChoice::FallbackChoice(HintCollaborators with, const Placed& placed, Dot dot, Frame frame,
                               Terms terms)
    : with_(with),
      view_(placed.view),
      arc_(placed.arc),
      sloppy_(terms.sloppy),
      refers_(terms.coordinates && casts_no_vote(placed.replicas, with.self)) {
  hint_.data_key = placed.data_key;
  hint_.n = placed.arc.n;
  hint_.dot = dot;
  hint_.owners = owners_name(placed.replicas);
  hint_.frame = std::move(frame);
}

Hint FallbackChoice::hint_for(NodeId replica, HintForm form) const {
  Hint hint = hint_;
  hint.form = form;
  if (form == HintForm::reference) hint.frame = {};
  hint.target = replica;
  hint.since = with_.loop.clock().wall();
  return hint;
}

Task<Result<NodeId>> FallbackChoice::keep_for(std::shared_ptr<FallbackChoice> write, NodeId replica,
                                              Instant deadline) {
  const auto arranged = write->holders_.find(replica);
  if (arranged != write->holders_.end()) co_return arranged->second;
  Task<Result<NodeId>> giving = give_away(write, replica, deadline, false);
  const Result<NodeId> holder = co_await std::move(giving);
  if (holder) co_return holder;
  const HintCollaborators with = write->with_;
  write->holders_.emplace(replica, with.self);
  const cluster::View& view = *write->view_;
  const auto gets_write = [&](NodeId node) {
    return node != with.self && !write->holders_.contains(node) &&
           view.same_region(node, with.self) && with.loop.peers().reachable(node);
  };
  // If only this node has the write and discards its clock (R17), just the frame tells what it
  // replaced.
  const bool refers =
      write->refers_ &&
      std::ranges::any_of(view.replicas(write->arc_.arc, write->arc_.n).writes, gets_write);
  Hint hint = write->hint_for(replica, refers ? HintForm::reference : HintForm::write);
  const Status kept = co_await with.hints.keep(std::move(hint));
  if (!kept) co_return kept.error();
  co_return with.self;
}

Task<Result<NodeId>> FallbackChoice::keep_early(std::shared_ptr<FallbackChoice> write,
                                                NodeId replica, Instant deadline) {
  return give_away(std::move(write), replica, deadline, true);
}

// Once a replica has the write after all, a hint for another one at its stand-in is a vote. So one
// that was asked early is asked again after the others: for another replica, or for the same if
// that fails before the stand-in has answered.
Task<Result<NodeId>> FallbackChoice::give_away(std::shared_ptr<FallbackChoice> write,
                                               NodeId replica, Instant deadline, bool early) {
  while (const std::optional<NodeId> fallback = write->next(replica, deadline)) {
    if (early) write->fallbacks_->push_back(*fallback);
    const Status kept = co_await write->ask(*fallback, write->hint_for(replica), deadline);
    if (kept) {
      write->holders_.emplace(replica, *fallback);
      co_return *fallback;
    }
    std::erase(*write->fallbacks_, *fallback);
  }
  co_return Error{ErrorCode::unreachable, "no fallback node is available"};
}

// Where this node is the next on the walk it keeps the hint itself, as it does after the last.
std::optional<NodeId> FallbackChoice::next(NodeId replica, Instant deadline) {
  if (!fallbacks_)
    fallbacks_ =
        sloppy_ ? holders_of(*view_, arc_, view_->region_of(replica)) : std::vector<NodeId>();
  const auto can_keep = [&](NodeId node) {
    return node != replica && (node == with_.self || with_.loop.peers().reachable(node));
  };
  const auto at = std::ranges::find_if(*fallbacks_, can_keep);
  if (at == fallbacks_->end() || with_.loop.clock().now() >= deadline) return std::nullopt;
  const NodeId node = *at;
  fallbacks_->erase(at);
  if (node == with_.self) return std::nullopt;
  return node;
}

Task<Status> FallbackChoice::ask(NodeId fallback, Hint hint, Instant deadline) {
  return call(with_.loop.peers(), fallback, PeerLane::foreground,
              KeepOrder{view_->epoch(), std::move(hint)}, deadline);
}

}  // namespace ouro::kv
