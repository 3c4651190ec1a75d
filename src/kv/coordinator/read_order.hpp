// The order in which a read asks replicas and fallback nodes.
#pragma once

#include "kv/coordinator/quorum_read.hpp"

#include <set>
#include <vector>

namespace ouro::kv {

/// The replicas that are asked at once come first.
/// The `avoided` nodes come last.
std::vector<ReadReplica> whom_to_ask(const HintCollaborators& with, const ReadQuestion& question,
                                     const std::set<NodeId>& avoided = {});

}  // namespace ouro::kv
