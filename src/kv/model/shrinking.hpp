// Decides which changes of a key may be written to the reserve of a full disk. Pure.
#pragma once

#include "kv/model/dot.hpp"
#include "kv/model/object.hpp"

#include <algorithm>
#include <cstddef>
#include <span>

namespace ouro::kv {

/// The size of an object's values with their metadata. Idempotency records do not count.
inline std::size_t live_value_bytes(const Object& object) {
  std::size_t bytes = 0;
  for (const Sibling& sibling : object.live)
    if (!sibling.removed)
      bytes += 1 + value_size_of(sibling) + sibling.content_type.size() + sibling.meta.size();
  return bytes;
}

/// True if the change from `before` to `after` leaves no value or fewer bytes of values, or is a
/// delete. `learned` are the dots of its writes.
inline bool may_use_disk_reserve(const Object& before, const Object& after,
                                 std::span<const Dot> learned) {
  const std::size_t left = live_value_bytes(after);
  if (left == 0 || left < live_value_bytes(before)) return true;
  const auto is_new_value = [learned](const Sibling& sibling) {
    return !sibling.removed && std::ranges::find(learned, sibling.dot) != learned.end();
  };
  return !learned.empty() && std::ranges::none_of(after.live, is_new_value);
}

}  // namespace ouro::kv
