// The count, sum, minimum and maximum of a query. Replicas, coordinators and clients all add up
// partial results in this way.
#pragma once

#include "base/decimal.hpp"
#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>

namespace ouro {

constexpr std::size_t query_groups_max = 1000;
/// Enough for the exact sum of any doubles in their shortest notation.
constexpr std::size_t query_sum_digits_max = 1000;

/// A JSON scalar. It sorts as in an index: null, false, true, numbers, strings.
using ScalarValue = std::variant<std::monostate, bool, Decimal, std::string>;

struct GroupTotals {
  std::uint64_t count = 0;
  Decimal sum{};
  ScalarValue min{}, max{};  ///< Null if there was no other value.

  /// Error invalid_argument beyond query_sum_digits_max.
  Status add(const GroupTotals& other);
};

struct QueryTotals {
  GroupTotals overall{};
  std::map<ScalarValue, GroupTotals> groups{};

  /// Error invalid_argument beyond either limit. The totals are then incomplete.
  Status add(const QueryTotals& other);
  Status add_to_group(const ScalarValue& group, const GroupTotals& totals);
};

}  // namespace ouro
