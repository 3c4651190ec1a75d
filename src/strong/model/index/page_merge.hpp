// Merges the index pages of several shards. Pure.
#pragma once

#include "strong/index_requests.hpp"
#include "strong/model/messages.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::strong {

struct MergedPage {
  IndexListing listing{};
  std::uint64_t examined = 0;
};

/// The first `limit` items in the order of their positions, as far as every shard has looked. Fails
/// if a shard has.
Outcome<MergedPage> merge_index_pages(std::vector<ShardResponse> responses, std::size_t limit,
                                      bool reverse);

}  // namespace ouro::strong
