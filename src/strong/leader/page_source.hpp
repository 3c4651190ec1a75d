// What the pages of lists and of indexes are read from, and their limits.
#pragma once

#include "strong/model/row_owner.hpp"
#include "strong/model/rows.hpp"

#include <cstddef>
#include <memory>

namespace ouro::strong {

/// Of the rows that are read for a page, whether or not it returns their values.
constexpr std::size_t shard_page_visited_max = std::size_t{16} << 20;

/// What a page is read from.
struct PageSource {
  std::shared_ptr<const engine::Snapshot> snapshot{};
  std::shared_ptr<const EndedLeases> ended{};  // may be null
  ShardTime time = 0;                          // for the remaining TTLs
  ShardTime arrived = 0;                       // see CallHandle
  OwnerFilter owned{};
};

}  // namespace ouro::strong
