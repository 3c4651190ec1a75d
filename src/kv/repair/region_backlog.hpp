// Estimates what a node must retain while another region is unreachable.
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/repair/region_report.hpp"
#include "ring/token.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <functional>

namespace ouro::kv {

struct RegionBacklogQuery {
  WallTime expired_before = 0;  ///< Records that expired later are not overdue.
  WallTime horizon = 0;         ///< ExpiryHorizon::time(): plain values up to it are dropped.
  std::size_t rows = 16'384;    ///< The size of the sample,
  std::size_t bytes = std::size_t{16} << 20;  ///< unless it reaches this first.
};

/// Reads the first rows of the data table and extrapolates. `share_before` returns the share of the
/// node's tokens (0 to 1) that precede a token. Exact if all rows fit in the sample. Blocking.
Result<RegionBacklog> sample_backlog(engine::Db& db, const RegionBacklogQuery& query,
                                     const std::function<double(ring::Token)>& share_before);

}  // namespace ouro::kv
