// The experiments on the rules for regions (docs/internals/rules.md).
#pragma once

#include "region_search.hpp"

namespace ouro::replication_model::regions {

// Each model lists its stated rules first, and then one experiment for each weakened rule.
Experiments change_experiments();
Experiments mark_experiments();
Experiments quorum_experiments();
Experiments boot_experiments();
Experiments former_experiments();
Experiments relay_experiments();
Experiments repair_experiments();
Experiments metadata_experiments();

const Experiments& all_experiments();

/// Prints the result, with the trace if it is unexpected or `traced`. Returns whether it is the
/// expected one. `effort` applies to the stated rules only.
bool run(const Experiment& experiment, Effort effort, bool traced);

}  // namespace ouro::replication_model::regions
