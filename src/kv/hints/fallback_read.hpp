// Reads a key on a node that is not one of its replicas.
#pragma once

#include "kv/hints/hint_service.hpp"
#include "kv/model/placed.hpp"
#include "kv/storage/local_reader.hpp"

namespace ouro::kv {

struct HeldElsewhere {
  LocalObject merged;
  std::size_t primaries = 0;  ///< How many of them responded.
};

/// What can be reached of the key, merged (R11): copies of replicas, and what this node and others
/// keep for them. A write over it replaces what a client may have read there; what is left out for
/// being late stays as a sibling.
Task<HeldElsewhere> held_elsewhere(HintCollaborators with, const Placed& placed, Instant deadline);

}  // namespace ouro::kv
