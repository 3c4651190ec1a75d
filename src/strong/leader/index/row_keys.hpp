// Lists the first rows of a range, for background work that deletes them.
#pragma once

#include "strong/leader/effects.hpp"

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::strong {

struct RowKeys {
  std::vector<std::string> keys{};  ///< Empty only if the range is.
  std::size_t bytes = 0;
  bool more = false;  ///< The range may have further rows.
};

/// For an offloaded job.
inline Result<RowKeys> read_row_keys(const Rows& rows, engine::Range range) {
  constexpr std::size_t keys_max = 1024, bytes_max = std::size_t{1} << 20;
  RowKeys batch;
  const auto visit = [&batch](std::string_view key, const SharedBytes&) {
    batch.keys.emplace_back(key);
    batch.bytes += key.size();
    batch.more = batch.keys.size() == keys_max || batch.bytes >= bytes_max;
    return batch.more ? ScanStep::stop : ScanStep::next;
  };
  if (const Status scanned = scan_rows(rows, std::move(range), nullptr, visit); !scanned)
    return scanned.error();
  return batch;
}

}  // namespace ouro::strong
