// The serving region's replicas of some arcs are asked what is new.
#pragma once

#include "cluster/state/quorum.hpp"
#include "kv/feed/feed_messages.hpp"
#include "kv/feed/feed_source.hpp"
#include "kv/replica/part.hpp"

#include <map>
#include <memory>
#include <span>
#include <vector>

namespace ouro::kv {

/// The replicas that a watch on node `self` follows, and how many must agree: a majority of the
/// serving region.
inline cluster::QuorumList watch_quorum(const cluster::View& view, ring::Arc arc, unsigned family,
                                        NodeId self) {
  const auto placement =
      cluster::ArcPlacement::of(view.replicas(arc, family).reads, view.defaults());
  return cluster::resolve_quorums(view, placement,
                                  {cluster::Access::read, cluster::quorum_majority, 0U,
                                   cluster::Scope::local, view.region_of(self)})
      .lists.front();
}

/// What was answered, by arc: by all replicas that could be reached, or by those that did in time.
using NewsByArc = std::map<ring::Arc, std::vector<ArcNews>>;

/// Sends each node one order for all arcs that it holds. `order` has all arcs; its epoch and ring
/// are those of `view`. If the majorities that respond first disagree, waits up to a second for the
/// nodes that are not slow. Error stale_epoch if a node knows a newer view.
Task<Result<NewsByArc>> ask_for_news(Collaborators with, FeedSource& source,
                                     std::shared_ptr<const cluster::View> view, ChangesOrder order);

}  // namespace ouro::kv
