// Measures whether a counter's record grows when its coordinator restarts.
#pragma once

#include "bench/serve/runner.hpp"

#include <optional>
#include <string>

namespace ouro::bench {

/// Restarts one node `settings.restarts` times, and increments a counter in every boot.
///
/// A node frees the slots of earlier boots 40 seconds after its last restart, and no setting
/// shortens that. The restarts therefore come in bursts with that wait between them, on unchanged
/// clocks. The first burst adds a share for each boot; no later one may add any.
///
/// Returns whether that holds, or nothing if it cannot be measured.
std::optional<bool> measure_counter_restarts(const Settings& settings,
                                             const std::string& directory);

}  // namespace ouro::bench
