// The serving region's replicas of some arcs are asked what is new.
#pragma once

#include "kv/feed/feed_messages.hpp"
#include "kv/feed/feed_source.hpp"
#include "kv/replica/part.hpp"

#include <map>
#include <memory>
#include <span>
#include <vector>

namespace ouro::kv {

/// The replicas that a watch on node `self` follows: those of the serving region.
inline std::span<const NodeId> watched_replicas(const cluster::View& view, ring::Arc arc,
                                                unsigned family, NodeId self) {
  return view.serving(view.replicas(arc, family).reads, view.region_of(self));
}

/// What was answered, by arc: by all replicas that could be reached, or by those that did in time.
using NewsByArc = std::map<ring::Arc, std::vector<ArcNews>>;

/// Sends each node one order for all arcs that it holds. `order` has all arcs; its epoch and ring
/// are those of `view`. Waits for the last of them for a second at most. Error stale_epoch if a
/// node knows a newer view.
Task<Result<NewsByArc>> ask_for_news(Collaborators with, FeedSource& source,
                                     std::shared_ptr<const cluster::View> view, ChangesOrder order);

}  // namespace ouro::kv
