#include "kv/rebuild/rebuild_marker.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

namespace ouro::kv {
namespace {

constexpr std::uint8_t rebuild_marker_version = 1;

std::string rebuild_marker_path(const std::string& directory) { return directory + "/REBUILD"; }

std::optional<RebuildMarker> decode_rebuild_marker(std::string_view bytes) {
  Reader reader(bytes);
  const auto checksum = reader.fixed<std::uint64_t>();
  if (!reader.ok() || checksum != hash64(reader.rest())) return std::nullopt;
  if (reader.fixed<std::uint8_t>() != rebuild_marker_version) return std::nullopt;
  RebuildMarker marker;
  marker.clocks_suspect = reader.fixed<std::uint8_t>() != 0;
  while (reader.ok() && !reader.rest().empty()) {
    const auto first = reader.fixed<std::uint64_t>();
    const auto last = reader.fixed<std::uint64_t>();
    if (first > last) return std::nullopt;
    marker.ranges.add({first, last});
  }
  if (!reader.ok()) return std::nullopt;
  return marker;
}

}  // namespace

Result<RebuildMarker> read_rebuild_marker(FileSystem& files, const std::string& directory) {
  const auto bytes = files.read_file(rebuild_marker_path(directory));
  if (!bytes && bytes.error().code == ErrorCode::not_found) return RebuildMarker();
  if (!bytes) return bytes.error();
  if (auto marker = decode_rebuild_marker(*bytes)) return std::move(*marker);
  RebuildMarker everything;
  everything.ranges.add({0, std::numeric_limits<ring::Token>::max()});
  everything.clocks_suspect = true;
  return everything;
}

Status write_rebuild_marker(FileSystem& files, const std::string& directory,
                            const RebuildMarker& marker) {
  const std::string path = rebuild_marker_path(directory);
  if (marker.ranges.empty()) {
    if (Status removed = files.remove(path);
        !removed && removed.error().code != ErrorCode::not_found)
      return removed;
    return files.sync_directory(directory);
  }
  std::string body;
  put_fixed(body, rebuild_marker_version);
  put_fixed(body, static_cast<std::uint8_t>(marker.clocks_suspect));
  for (const TokenRange& range : marker.ranges.ranges()) {
    put_fixed(body, range.first);
    put_fixed(body, range.last);
  }
  std::string bytes;
  put_fixed(bytes, hash64(body));
  return replace_file(files, path, bytes + body);
}

}  // namespace ouro::kv
