// Finds the end of a key range with an iterator that only moves forwards.
#pragma once

#include "engine/db.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Where to begin for the last keys of a range, which `rows` walks: a key from which on there are
/// at least `wanted` and not many more, or the range's first.
std::string begin_of_last(engine::Iterator& rows, const engine::Range& range, std::size_t wanted);

/// A string about half way between two, low < high; an empty `high` is behind everything. Not
/// greater than `low` if there is none of about their length.
std::string middle(std::string_view low, std::string_view high);

}  // namespace ouro::kv
