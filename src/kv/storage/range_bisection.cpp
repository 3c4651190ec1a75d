#include "kv/storage/range_bisection.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::kv {

std::string begin_of_last(engine::Iterator& rows, const engine::Range& range, std::size_t wanted,
                          const TailLimit& limit) {
  constexpr int steps_max = 4096;
  const std::size_t enough = 2 * wanted + 64;
  const auto count = [&] {
    std::size_t keys = 0, first = 0, others = 0;
    for (; rows.valid() && keys < enough; rows.next()) {
      (keys++ == 0 ? first : others) += limit.size_of(rows.value());
      if (others > limit.bytes) return enough;
    }
    return first + others >= limit.bytes / 4 ? std::max(keys, wanted) : keys;
  };
  rows.seek_to_first();
  if (!rows.valid() || count() < enough) return range.start;
  std::string low = range.start, high = range.end;  // too many from `low` on, too few from `high`
  for (int step = 0; step < steps_max; ++step) {
    const std::string half = middle(low, high);
    if (half <= low) break;
    rows.seek(half);
    std::string first = rows.valid() ? std::string(rows.key()) : std::string();
    const std::size_t keys = count();
    if (keys >= wanted && keys < enough) return first;
    if (keys < wanted) {
      high = half;
    } else {
      low = std::move(first);
    }
  }
  return low;
}

// The strings as binary fractions: added, then halved, with one byte more than the longer has.
std::string middle(std::string_view low, std::string_view high) {
  const std::size_t size = std::max(low.size(), high.size()) + 1;
  const auto digit = [](std::string_view text, std::size_t at) {
    return at < text.size() ? static_cast<unsigned char>(text[at]) : 0u;
  };
  std::vector<unsigned> sum(size);
  unsigned carry = 0;
  for (std::size_t i = size; i-- > 0;) {
    const unsigned total = digit(low, i) + digit(high, i) + carry;
    sum[i] = total & 0xff;
    carry = total >> 8;
  }
  if (high.empty()) ++carry;
  std::string half;
  for (const unsigned value : sum) {
    half.push_back(static_cast<char>((value + (carry << 8)) >> 1));
    carry = value & 1;
  }
  while (half.size() > low.size() && half.back() == '\0') half.pop_back();
  return half;
}

}  // namespace ouro::kv
