#include "kv/storage/known_places.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"
#include "kv/storage/bucket_places.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

constexpr std::size_t place_count = std::size_t{1} << 14;

std::size_t place_of(std::string_view row) {
  check(row.size() > place_size);
  const auto byte = [&](std::size_t from_end) {
    return std::size_t{static_cast<unsigned char>(row[row.size() - from_end])};
  };
  return (byte(2) << 8 | byte(1)) % place_count;
}

/// Names a bucket's life; never 0.
std::uint64_t name_of(std::string_view row) {
  row.remove_suffix(place_size);
  return hash64(row) | 1;
}

}  // namespace

bool KnownPlaces::contains(std::string_view row) const {
  if (places_.empty()) return false;
  const Place& known = places_[place_of(row)];
  return std::ranges::find(known, name_of(row)) != known.end();
}

void KnownPlaces::add(std::string_view row) {
  if (places_.empty()) places_.resize(place_count);
  Place& known = places_[place_of(row)];
  const std::uint64_t name = name_of(row);
  if (std::ranges::find(known, name) != known.end()) return;
  const auto free = std::ranges::find(known, std::uint64_t{0});
  // Whoever has the place is forgotten: its row is only written once more.
  (free != known.end() ? *free : known[name / 2 % ways]) = name;
}

}  // namespace ouro::kv
