// What the status of a bucket's shards says about its growth. Pure.
#pragma once

#include "strong/admin.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace ouro::strong {

struct GrowthStatus {
  unsigned to = 0;            ///< The number of shards after the last doubling that is due.
  unsigned percent = 0;       ///< An estimate for the running doubling; below 100.
  std::string waiting_for{};  ///< What delays the first shard that waits; empty if none does.
};

/// Nothing unless the bucket is doubling or has fewer shards than `minimum`.
std::optional<GrowthStatus> growth_status(std::span<const ShardStatus> shards, unsigned minimum);

/// Whether most shards are known to exceed `shard_mib`, all have a leader, and none is incoming.
bool has_outgrown(std::span<const ShardStatus> shards, std::uint32_t shard_mib);

}  // namespace ouro::strong
