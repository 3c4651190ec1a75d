// How far a list can read a snapshot in which some transactions are prepared. Pure.
#pragma once

#include "strong/model/rows.hpp"

#include <optional>
#include <vector>

namespace ouro::strong {

/// The keys that are in both. If there are none, its `start` equals its `end`.
KeyRange common_range(const KeyRange& a, const KeyRange& b);

/// The part of `range` that a list passes before the first key that any of `prepared` may write.
/// Nothing if they write no key of the range.
std::optional<KeyRange> settled_range(KeyRange range, bool reverse,
                                      const std::vector<const ReadSet*>& prepared);

}  // namespace ouro::strong
