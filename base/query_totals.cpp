#include "base/query_totals.hpp"

#include <optional>
#include <utility>

namespace ouro {

Status GroupTotals::add(const GroupTotals& other) {
  count += other.count;
  const ScalarValue null;
  if (other.min != null && (min == null || other.min < min)) min = other.min;
  if (max < other.max) max = other.max;
  if (other.sum.digits().empty()) return {};
  std::optional<Decimal> total = sum.plus(other.sum, query_sum_digits_max);
  if (!total)
    return Error{ErrorCode::invalid_argument,
                 "the exact sum has more than " + std::to_string(query_sum_digits_max) +
                     " digits: exclude the extreme numbers with a condition"};
  sum = *std::move(total);
  return {};
}

Status QueryTotals::add_to_group(const ScalarValue& group, const GroupTotals& totals) {
  if (groups.size() >= query_groups_max && !groups.contains(group))
    return Error{ErrorCode::invalid_argument,
                 "the query has more than " + std::to_string(query_groups_max) +
                     " groups: split it with a condition on the field of group_by"};
  return groups[group].add(totals);
}

Status QueryTotals::add(const QueryTotals& other) {
  for (const auto& [group, totals] : other.groups)
    if (Status added = add_to_group(group, totals); !added) return added;
  return overall.add(other.overall);
}

}  // namespace ouro
