// Keeps releases that do not support a cluster's feature level out of its data directories.
#pragma once

#include "cluster/state/identity.hpp"

#include <cstdint>

namespace ouro::cluster {

/// From this level on, the identity row has a format that release 0.2.0 rejects. Without it, only
/// the other members would turn that release away, and it would serve while they are down.
inline constexpr std::uint32_t guarded_level = 3;

constexpr bool becomes_guarded(std::uint32_t before, std::uint32_t level) {
  return before < guarded_level && level >= guarded_level;
}

/// founding_update() for a cluster at `feature_level`. Every start rewrites the row for its boot,
/// so it must commit this again.
engine::Batch identity_update(engine::TableId system, const Identity& identity,
                              std::uint32_t feature_level);

}  // namespace ouro::cluster
