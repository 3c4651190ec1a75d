// What a replica would read of one value for a query.
#pragma once

#include "kv/model/index/query_plan.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The positions that nominate the key "key" if its value is `json`; nothing if it is oversized.
inline std::optional<std::vector<std::string>> nominating_rows(const QueryPlan& plan,
                                                               std::string_view json) {
  std::vector<Sibling> live(1);
  live.front().value = SharedBytes(std::string(json));
  const RecordRows record = plan.index().rows_of("key", live);
  if (record.oversized) return std::nullopt;
  const bool correlated =
      record.rows.back().key.substr(index_prefix_size).starts_with(correlated_marker);
  const PositionRange bounds = plan.bounds();
  std::vector<std::string> positions;
  for (const PositionRange& range : plan.ranges(correlated))
    for (const IndexRow& row : record.rows) {
      const std::string position = row.key.substr(index_prefix_size);
      const std::optional<RowLinks> links = RowLinks::decode(row.links);
      if (bounds.contains(position) && range.contains(position) && links &&
          plan.may_list(position, *links))
        positions.push_back(position);
    }
  return positions;
}

/// The position of a row without links that shows the key "key" to match.
inline std::optional<std::string> proving_row(const QueryPlan& plan, const JsonTree& document) {
  const RecordRows record = plan.index().rows_of_value("key", document);
  for (const IndexRow& row : record.rows) {
    std::string position = row.key.substr(index_prefix_size);
    if (row.links.empty() && plan.bounds().contains(position) && plan.proves_match(position))
      return position;
  }
  return std::nullopt;
}

}  // namespace ouro::kv
