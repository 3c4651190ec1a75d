// What a query computes instead of listing its matches: count, sum, min, max and group_by.
#pragma once

#include "base/query_totals.hpp"
#include "base/result.hpp"
#include "kv/model/index/path.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Of a scalar that is summed, compared or grouped by, as it is written.
constexpr std::size_t aggregated_value_bytes_max = 1024;

/// An empty path is not computed. The matches are always counted.
struct Aggregation {
  JsonPath sum{}, min{}, max{}, group_by{};

  bool only_counts() const { return sum.empty() && min.empty() && max.empty() && group_by.empty(); }

  /// The totals of one match. If a path leads through the same array as `group_by`, each element
  /// adds to its own group. Error invalid_argument beyond a limit.
  Result<QueryTotals> of(const JsonTree& document) const;

  /// An object such as {"count":2,"sum":9.5}.
  std::string json(const QueryTotals& totals) const;
  /// The same for other nodes. A count alone is only its number.
  std::string encode(const QueryTotals& totals) const;
};

/// Adds the result of json() or encode(), and ignores other members. Errors: corruption if the text
/// is malformed, and those of QueryTotals::add().
Status add_encoded_totals(QueryTotals& totals, std::string_view text);

}  // namespace ouro::kv
