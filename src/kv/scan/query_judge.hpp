// Decides whether a record matches a query, and where it is listed (rule I3). Pure.
#pragma once

#include "base/result.hpp"
#include "kv/model/index/query.hpp"
#include "kv/model/index/query_plan.hpp"
#include "kv/model/object.hpp"
#include "kv/scan/name_page.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// A replica judges its own records, and the coordinator those that it had to merge.
struct QueryJudge {
  const QueryBody& query;
  const QueryPlan& plan;
  bool documents = false;  ///< The bucket's type.
  bool lww = false;        ///< Its conflict mode.
  std::uint64_t now = 0;

  /// A key that is listed outside `range` is no match. Errors: those of Aggregation::of().
  Result<KeyVerdict> judge(std::string_view key, const std::vector<Sibling>& live,
                           const PositionRange& range) const;
};

}  // namespace ouro::kv
