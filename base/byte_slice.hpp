// A part of a byte string whose length is not known yet.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace ouro {

/// Selects everything by default. What lies outside the string is cut off.
struct ByteSlice {
  std::uint32_t offset = 0;
  std::uint32_t size = UINT32_MAX;
  bool from_end = false;  ///< Selects the last `size` bytes, and ignores `offset`.

  constexpr bool is_whole() const { return offset == 0 && size == UINT32_MAX; }
  constexpr std::size_t begin_in(std::size_t length) const {
    return from_end ? length - std::min<std::size_t>(size, length)
                    : std::min<std::size_t>(offset, length);
  }
  constexpr std::size_t size_in(std::size_t length) const {
    return std::min<std::size_t>(size, length - begin_in(length));
  }
  bool operator==(const ByteSlice&) const = default;
};

inline constexpr ByteSlice no_bytes{.size = 0};

}  // namespace ouro
