// Keeps releases that do not support a cluster's feature level out of its data directories.
#pragma once

#include "base/feature.hpp"
#include "cluster/state/identity.hpp"

#include <cstdint>

namespace ouro::cluster {

/// The lowest format of the identity row at `level`, or 0 if any will do. Releases that do not
/// support the level reject that format. Without it, only the other members would turn such a
/// release away, and it would serve while they are down.
constexpr std::uint8_t guard_format(std::uint32_t level) {
  if (supports(level, Feature::identity_v10)) return 10;
  if (supports(level, Feature::identity_v9)) return 9;
  if (supports(level, Feature::identity_v8)) return 8;
  if (supports(level, Feature::identity_v7)) return 7;
  if (supports(level, Feature::identity_v6)) return 6;
  if (supports(level, Feature::identity_v5)) return 5;
  return supports(level, Feature::identity_v4) ? 4 : 0;
}

/// Whether the identity row must be rewritten when the level rises from `before` to `level`.
constexpr bool becomes_guarded(std::uint32_t before, std::uint32_t level) {
  return guard_format(level) > guard_format(before);
}

/// founding_update() for a cluster at `feature_level`.
engine::Batch identity_update(engine::TableId system, const Identity& identity,
                              std::uint32_t feature_level);

}  // namespace ouro::cluster
