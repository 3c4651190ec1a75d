// YCSB's workloads A to F, and A at a fixed rate, on Ouro and MongoDB. See bench/README.md.
#pragma once

#include "bench/serve/runner.hpp"

#include <string>

namespace ouro::bench {

/// Loads each server once below `directory`, and runs its workloads. Prints one JSON object, which
/// maps "SERVER/WORKLOAD/FIGURE" to a value for each round, and "SERVER/sustained/series/FIGURE" to
/// one for each second. Returns the exit code; after a failure the object has what was measured.
int run_ycsb(const Settings& settings, const std::string& directory);

}  // namespace ouro::bench
