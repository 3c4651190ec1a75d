// How much of a page each shard is asked for, and what an item counts toward it. Pure.
#pragma once

#include "strong/model/messages.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>

namespace ouro::strong {

/// An outline contains the values up to this size, which are not worth a second round.
constexpr std::size_t outlined_value_size_max = 256;
/// The PageCall::items_max of a fetch. Release 0.8.0 ends a late fetch early only for this value.
constexpr std::uint32_t partial_fetch = 1;

/// Whether the call is an IndexScan without IndexScan::values.
inline bool lists_positions(const PageCall& call) {
  return call.index && call.index->query.empty() && !call.values;
}

/// The items to ask of a shard that is expected to have `mean` of a page's. Hashing gives that
/// number a Poisson distribution, so this adds three standard deviations, and one item that shows
/// where the shard's part ends.
inline std::size_t share_with_margin(double mean) {
  return static_cast<std::size_t>(std::lround(mean + 3 * std::sqrt(mean))) + 1;
}

/// What an item counts toward PageCall::bytes_max. `withheld`: see PageOutline.
inline std::size_t page_weight(const PageCall& call, const Listed& item, std::size_t withheld) {
  constexpr std::size_t overhead = 64;
  // A projection is made from the whole value, which must be read.
  constexpr std::size_t read_bytes_per_weight = 16;
  const Value& value = item.value;
  const std::size_t sent = overhead + item.key.size() + value.content_type.size() +
                           value.meta.size() + value.bytes.size() + withheld;
  if (call.attributes.empty()) return sent;
  return std::max<std::size_t>(sent, item.size / read_bytes_per_weight);
}

}  // namespace ouro::strong
