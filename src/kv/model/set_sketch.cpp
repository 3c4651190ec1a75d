#include "kv/model/set_sketch.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <array>
#include <numeric>

namespace ouro::kv {
namespace {

using CellIndexes = std::array<std::size_t, SetSketch::parts>;

std::uint64_t rehash(std::uint64_t element, std::uint64_t seed) {
  std::array<char, sizeof element> bytes{};
  store_fixed(bytes.data(), element);
  return hash64({bytes.data(), bytes.size()}, seed);
}

std::uint32_t element_checksum(std::uint64_t element) {
  return static_cast<std::uint32_t>(rehash(element, SetSketch::parts));
}

/// Adds the element, or removes it if it is present. Returns the cells that changed.
CellIndexes toggle(std::vector<SetSketch::Cell>& cells, std::uint64_t element) {
  const std::size_t part_size = cells.size() / SetSketch::parts;
  const std::uint32_t checksum = element_checksum(element);
  CellIndexes indexes{};
  for (std::size_t part = 0; part < SetSketch::parts; ++part) {
    indexes[part] = part * part_size + rehash(element, part) % part_size;
    cells[indexes[part]].elements ^= element;
    cells[indexes[part]].checksums ^= checksum;
  }
  return indexes;
}

}  // namespace

// Large differences need 1.3 cells each, and small ones relatively more.
std::size_t SetSketch::size_for(std::size_t differences) {
  return std::min((std::min(differences, cells_max) * 3 / 2 / parts + 8) * parts, cells_max);
}

SetSketch SetSketch::of(std::span<const std::uint64_t> elements, std::size_t count) {
  check(is_valid_size(count));
  SetSketch sketch{std::vector<Cell>(count)};
  for (const std::uint64_t element : elements) toggle(sketch.cells, element);
  return sketch;
}

std::optional<std::vector<std::uint64_t>> SetSketch::difference(
    std::span<const std::uint64_t> own) const {
  check(is_valid_size(cells.size()));
  std::vector<Cell> left = cells;
  for (const std::uint64_t element : own) toggle(left, element);
  std::vector<std::uint64_t> found;
  std::vector<std::size_t> candidates(left.size());
  std::iota(candidates.begin(), candidates.end(), 0);
  // Each element empties a cell for good, so the second condition stops only malformed sketches.
  while (!candidates.empty() && found.size() <= left.size()) {
    const Cell cell = left[candidates.back()];
    candidates.pop_back();
    if (cell == Cell() || cell.checksums != element_checksum(cell.elements)) continue;
    found.push_back(cell.elements);
    for (const std::size_t index : toggle(left, cell.elements)) candidates.push_back(index);
  }
  std::ranges::sort(found);
  if (std::ranges::count(left, Cell()) != std::ssize(left) ||
      std::ranges::adjacent_find(found) != found.end())
    return std::nullopt;
  return found;
}

}  // namespace ouro::kv
