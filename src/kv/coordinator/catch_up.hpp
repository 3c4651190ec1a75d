// Bringing this replica up to what others hold of one key, before it decides something about it.
#pragma once

#include "kv/model/placed.hpp"
#include "kv/replica/part.hpp"
#include "kv/request.hpp"

#include <cstddef>

namespace ouro::kv {

/// Merges into this node's replica what others hold of the key, until `enough` replicas, this one
/// among them, have told; fewer if no more can be reached. Where some cannot, those that stand in
/// for them are asked as well. Equal digests cost no data. Nobody waits for it after `deadline`.
/// Failures quorum_not_met, timeout: too few answered; nothing was written by anybody's order.
Task<Outcome<void>> catch_up(Collaborators with, const Placed& placed, std::size_t enough,
                             Instant deadline);

}  // namespace ouro::kv
