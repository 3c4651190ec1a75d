// Questions about the holders of many arcs at once (rule R20). Pure.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/arc_bitmap.hpp"
#include "cluster/state/view.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string_view>

namespace ouro::cluster {

/// The arcs in which `node` is a replica of some eventually consistent bucket.
ArcBitmap replicated_arcs(const View& view, NodeId node);

/// Which of `arcs` each node holds. Unless `replica` is NodeId{}, an arc counts only for the
/// buckets of which that node is a replica there.
std::map<NodeId, ArcBitmap> arcs_by_holder(const View& view, const ArcBitmap& arcs, NodeId replica);
/// The same for the owners that are not lost.
std::map<NodeId, ArcBitmap> arcs_by_owner(const View& view, const ArcBitmap& arcs, NodeId replica);

/// The largest number of `nodes` that hold the same arc of a family.
std::size_t most_in_one_arc(const View& view, unsigned family, const std::set<NodeId>& nodes);

/// Whether the `silent` nodes include a bucket's write quorum in some arc of which `replica` is a
/// replica, so that they may have the only copies of an acknowledged write.
bool may_hide_write(const View& view, NodeId replica, const std::set<NodeId>& silent);

/// Whether `nodes` meet the write quorums of an eventual bucket in some arc without any other node.
bool can_acknowledge_alone(const View& view, std::string_view bucket,
                           const std::set<NodeId>& nodes);

/// Whether `nodes` meet its read quorums in some arc without any other node.
bool can_read_alone(const View& view, std::string_view bucket, const std::set<NodeId>& nodes);

/// Whether FallbackNodes::n would leave some node of a region out of the holders of a default arc.
bool would_gain_from_fewer_fallbacks(const View& view);

}  // namespace ouro::cluster
