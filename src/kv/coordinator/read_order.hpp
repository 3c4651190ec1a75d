// The order in which a read asks replicas and fallback nodes.
#pragma once

#include "kv/coordinator/quorum_read.hpp"

#include <vector>

namespace ouro::kv {

/// The replicas that are asked at once come first.
std::vector<ReadReplica> whom_to_ask(const HintCollaborators& with, const ReadQuestion& question);

}  // namespace ouro::kv
