// Decides whether a node with a full disk stays ready. Pure.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/view.hpp"
#include "cluster/swim/liveness_view.hpp"

namespace ouro::cluster {

/// For a full node `self`: whether another member is full too, and the live nodes with space have
/// no write quorum for one of its arcs. Clients then gain nothing by leaving it, and need it to
/// read and to free space.
bool stays_ready_when_full(const View& view, const LivenessView& liveness, NodeId self);

}  // namespace ouro::cluster
