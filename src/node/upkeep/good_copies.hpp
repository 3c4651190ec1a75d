// Finds out whether corrupt rows of the table `data` can be read on some replica.
//
// If all replicas discarded a row, its key would look deleted or have an older value, and no alarm
// would remain. The functions are for the control loop, and `parts` outlives their tasks.
#pragma once

#include "kv/rebuild/range_rebuild.hpp"

#include <string>

namespace ouro::node {

/// Succeeds if each part of `lost` is readable on one of its replicas. Errors: not_found if a part
/// is corrupt on all, unreachable if one that may have it did not respond. Arcs without another
/// replica are left to kv::RangeRebuild.
Task<Status> check_block_copies(const kv::RangeRebuild::Parts& parts, engine::Range lost);
/// The same for one key.
Task<Status> check_value_copies(const kv::RangeRebuild::Parts& parts, std::string data_key);

/// Counts the keys in `lost` that the key index has and this node cannot read, as in "3 of bucket
/// a, 1 of bucket b". It stops after a minute or at an error. Empty if it has found none.
Task<std::string> count_unreadable_keys(const kv::RangeRebuild::Parts& parts, engine::Range lost);

}  // namespace ouro::node
