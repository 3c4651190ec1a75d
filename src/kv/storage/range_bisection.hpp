// Finds the end of a key range with an iterator that only moves forwards.
#pragma once

#include "engine/db.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Makes begin_of_last() settle for fewer rows than wanted if they are large.
struct TailLimit {
  std::size_t bytes = SIZE_MAX;  ///< Of the values after the first.
  std::size_t (*size_of)(std::string_view value) = [](std::string_view value) {
    return value.size();
  };
};

/// Where to begin for the last keys of a range, which `rows` walks: a key from which on there are
/// at least `wanted` and not many more, or the range's first.
std::string begin_of_last(engine::Iterator& rows, const engine::Range& range, std::size_t wanted,
                          const TailLimit& limit = {});

/// A string about half way between two, low < high; an empty `high` is behind everything. Not
/// greater than `low` if there is none of about their length.
std::string middle(std::string_view low, std::string_view high);

}  // namespace ouro::kv
