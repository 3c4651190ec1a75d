// The performance targets of documents, counters and sets.
#pragma once

#include "bench/serve/runner.hpp"

#include <string>

namespace ouro::bench {

/// Prints the instruction counts of typed writes as ratios, and a counter's size over restarts.
/// Returns 0 if all selected targets are met, 1 if one is missed, and 2 if one cannot be measured.
int run_types(const Settings& settings, const std::string& directory);

}  // namespace ouro::bench
