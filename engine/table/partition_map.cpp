#include "engine/table/partition_map.hpp"

#include "base/coding.hpp"

#include <utility>

namespace ouro::engine {

std::string PartitionMap::encode(std::string_view ranges, const std::vector<std::uint64_t>& sizes) {
  std::string out;
  put_sized(out, ranges);
  for (const std::uint64_t size : sizes) put_varint(out, size);
  return out;
}

std::optional<PartitionMap> PartitionMap::decode(std::string_view bytes, const Section& region) {
  Reader reader(bytes);
  auto ranges = Index::decode(reader.sized(), table_header_size, region.offset);
  if (!ranges) return std::nullopt;
  PartitionMap map;
  map.ranges_ = std::move(*ranges);
  map.offsets_.reserve(2 * map.count() + 1);
  map.offsets_.push_back(region.offset);
  std::uint64_t left = region.size;
  for (std::size_t i = 0; i < 2 * map.count(); ++i) {
    const std::uint64_t size = reader.varint_up_to(left);
    const bool no_filter = i % 2 == 0 && size == 0;
    if (!reader.ok() || (size <= block_trailer_size && !no_filter)) return std::nullopt;
    map.offsets_.push_back(map.offsets_.back() + size);
    left -= size;
  }
  if (!reader.finished() || left != 0) return std::nullopt;
  return map;
}

std::optional<PartitionMap> PartitionMap::single(const Footer& footer) {
  IndexBuilder ranges;
  ranges.add(table_header_size, {"-", 0, EntryKind::put, {}}, {});
  return decode(
      encode(ranges.finish(footer.filter.offset), {footer.filter.size, footer.index.size}),
      {footer.filter.offset, footer.filter.size + footer.index.size});
}

}  // namespace ouro::engine
