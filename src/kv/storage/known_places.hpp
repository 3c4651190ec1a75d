// Which rows of kv/storage/bucket_places.hpp are on the disk already?
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// Remembers them, or that they are on the way there, so that few are written twice. For one home
/// loop.
class KnownPlaces {
 public:
  /// `row`: of place_row().
  bool contains(std::string_view row) const;
  void add(std::string_view row);

 private:
  static constexpr std::size_t ways = 4;  // buckets that are remembered for a stretch
  using Place = std::array<std::uint64_t, ways>;

  std::vector<Place> places_;  // empty until the first row comes
};

}  // namespace ouro::kv
