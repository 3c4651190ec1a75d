// The experiments on sessions and horizons (docs/internals/rules.md).
#pragma once

#include "region_search.hpp"

namespace ouro::replication_model::sessions {

/// The stated rules for each type first, and then one experiment for each weakened rule.
const regions::Experiments& all_experiments();

}  // namespace ouro::replication_model::sessions
