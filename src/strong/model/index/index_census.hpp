// Combines what the shards report about an index. Pure.
#pragma once

#include "strong/index_requests.hpp"
#include "strong/model/index/index_messages.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

namespace ouro::strong {

struct ShardReports {
  std::uint32_t shard = 0;
  std::optional<IndexReports> reports{};  ///< Nothing if it did not respond.
};

/// Of the index at `place` in the reports of all shards, of which there is at least one. It is
/// `failed` only once no shard that responds enforces it; `duplicates` are set before that.
IndexProgress progress_of(std::span<const ShardReports> shards, std::size_t place);

}  // namespace ouro::strong
