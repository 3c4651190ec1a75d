// A filter applied to an index: which rows to read, and where each match is listed.
#pragma once

#include "kv/model/index/filter.hpp"
#include "kv/model/index/index_schema.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// A list of `in` that would multiply the ranges beyond this only filters.
constexpr std::size_t query_ranges_max = 4096;

/// Positions from `start` on and before `end`. An empty `end` is no bound.
struct PositionRange {
  std::string start;
  std::string end;

  bool empty() const { return !end.empty() && start >= end; }
  bool contains(std::string_view position) const {
    return position >= start && (end.empty() || position < end);
  }
  void intersect(const PositionRange& other);
};

/// Immutable. Borrows the index.
class QueryPlan {
 public:
  QueryPlan(Filter filter, const IndexSchema& index, bool reverse);
  QueryPlan(const QueryPlan&) = delete;
  QueryPlan& operator=(const QueryPlan&) = delete;

  const IndexSchema& index() const { return index_; }
  const Filter& filter() const { return filter_; }

  /// The tuple of the one row at which the document is listed; nothing if it does not match.
  std::optional<std::string> listed_tuple(const JsonTree& document) const;
  /// The same if the document matches, judging only by the indexed fields.
  std::optional<std::string> candidate_tuple(const JsonTree& document) const;

  /// Ascending and disjoint. They contain no marker, and the listed rows of all records or, without
  /// `correlated`, of those that have no correlated_marker.
  std::vector<PositionRange> ranges(bool correlated) const;
  /// Whether that argument can make a difference.
  bool depends_on_correlation() const { return all_ != joint_; }
  /// The smallest range that contains all of them.
  PositionRange bounds() const;

  /// False if no match is listed at the row with this position (rule I7).
  bool may_list(std::string_view position, const RowLinks& links) const;
  /// True if a record whose only row has this position matches. False leaves it open.
  bool proves_match(std::string_view position) const;

 private:
  enum class Fit : std::uint8_t { no, unknown, yes };
  /// The tests of a field, with the terms that rows have instead of exact ones.
  struct RowTests {
    std::vector<ScalarTest> tests;
    std::vector<std::string> truncated;  // sorted terms of operands that other values may share
  };

  Fit fit_of(std::string_view tuple, const FieldConditions& conditions) const;

  Filter filter_;
  const IndexSchema& index_;
  bool reverse_;
  FieldConditions all_{};  // parts of filter_ that every match satisfies
  // Those that one tuple of each match satisfies together, even if its fields are correlated.
  FieldConditions joint_{};
  std::array<RowTests, cluster::IndexLimits::fields> row_tests_;
};

}  // namespace ouro::kv
