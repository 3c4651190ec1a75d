// Turns the state of a node's shard replicas into findings for `ouro doctor`. Pure.
#pragma once

#include "api/http/node_fault.hpp"
#include "cluster/state/view.hpp"
#include "strong/report.hpp"

#include <vector>

namespace ouro::node {

/// At most one fault of each kind, which names one shard and counts the others.
std::vector<api::NodeFault> shard_faults(const strong::Report& report, const cluster::View& view);

}  // namespace ouro::node
