// Feature levels: which fields, messages and disk formats a cluster may use.
#pragma once

#include <cstdint>

namespace ouro::cluster {

// A cluster's level only rises, and only once every member supports the new one. Code that sends or
// stores something that an older release would misread or ignore checks View::feature_level().
// The view of a node may lag, so a receiver accepts whatever its own build supports.

/// Release 0.1.0.
inline constexpr std::uint32_t feature_level_min = 1;
/// The highest level that this build supports.
inline constexpr std::uint32_t feature_level_max = 3;

}  // namespace ouro::cluster
