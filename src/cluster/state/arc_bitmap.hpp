// A set of arcs, stored as one bit per arc.
#pragma once

#include "ring/token.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace ouro::cluster {

struct ArcBitmap {
  static constexpr std::size_t bytes_max = ring::arc_count_max / 8;

  /// Arc `a` is bit `a % 8` of byte `a / 8`. The last byte is not zero.
  std::string bytes{};

  static ArcBitmap full(ring::Arc count) {
    ArcBitmap all;
    for (ring::Arc arc = 0; arc < count; ++arc) all.insert(arc);
    return all;
  }

  [[nodiscard]] bool empty() const { return bytes.empty(); }

  [[nodiscard]] bool contains(ring::Arc arc) const {
    return arc / 8 < bytes.size() && (static_cast<unsigned char>(bytes[arc / 8]) & mask(arc)) != 0;
  }

  void insert(ring::Arc arc) {
    if (arc / 8 >= bytes.size()) bytes.resize(arc / 8 + 1);
    bytes[arc / 8] = static_cast<char>(static_cast<unsigned char>(bytes[arc / 8]) | mask(arc));
  }

  void insert(const ArcBitmap& other) {
    for (const ring::Arc arc : other.arcs()) insert(arc);
  }

  [[nodiscard]] ArcBitmap without(const ArcBitmap& other) const {
    ArcBitmap rest;
    for (const ring::Arc arc : arcs())
      if (!other.contains(arc)) rest.insert(arc);
    return rest;
  }

  /// Ascending.
  [[nodiscard]] std::vector<ring::Arc> arcs() const {
    std::vector<ring::Arc> all;
    for (ring::Arc arc = 0; arc < 8 * bytes.size(); ++arc)
      if (contains(arc)) all.push_back(arc);
    return all;
  }

  bool operator==(const ArcBitmap&) const = default;

 private:
  static unsigned mask(ring::Arc arc) { return 1U << (arc % 8); }
};

}  // namespace ouro::cluster
