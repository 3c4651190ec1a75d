// The experiments on the rules for streams (docs/internals/rules.md).
#pragma once

#include "region_search.hpp"

namespace ouro::replication_model::streams {

/// The stated rules first, and then one experiment for each weakened rule.
const regions::Experiments& all_experiments();

}  // namespace ouro::replication_model::streams
