// The conditions of a query: which documents match.
#pragma once

#include "base/result.hpp"
#include "json/json_tree.hpp"
#include "kv/model/index/path.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

constexpr std::size_t query_conditions_max = 32;
/// Of all `in` lists of a query together.
constexpr std::size_t query_in_values_max = 1000;

/// A test of one scalar.
struct ScalarTest {
  /// Cursors depend on the values.
  enum class Operator : std::uint8_t { eq, gt, gte, lt, lte, prefix, in };

  Operator op = Operator::eq;
  std::vector<std::string> operands{};  ///< JSON. Only `in` can have more or fewer than one.
  std::vector<std::string> terms{};     ///< Their ascending terms, sorted.

  bool is_equality() const { return op == Operator::eq || op == Operator::in; }
  /// Sets `terms` to exact terms.
  void compile(bool ignore_case);
  /// `term` is of the same kind as `terms`.
  bool holds_for(std::string_view term) const;
};

struct Filter;

// NOLINTBEGIN(misc-no-recursion): the depth is limited to query_conditions_max.
/// The operators of one path.
struct PathCondition {
  JsonPath path{};
  std::vector<ScalarTest> tests{};       ///< One scalar must pass all. Sorted by operator.
  std::optional<ScalarTest> excluded{};  ///< `ne`: no scalar may pass it.
  std::optional<bool> exists{};
  std::vector<Filter> element;  ///< None or one, which an object at the path must match.
  bool ignore_case = false;

  /// Whether the scalar passes `tests`.
  bool accepts(std::string_view scalar) const;
};

/// The default filter matches every document.
struct Filter {
  std::vector<PathCondition> conditions;  ///< All must hold. Sorted by path.
  /// `any`: of each list, one must match.
  std::vector<std::vector<Filter>> alternatives;

  /// Reads the member `where` of a query. Error invalid_argument says what is wrong with it.
  static Result<Filter> parse(const JsonTree& query, JsonTree::Node where);

  bool matches(const JsonTree& document, JsonTree::Node object = JsonTree::root,
               Subscripts subscripts = Subscripts::followed) const;

  /// Makes all conditions on `path` ignore letter case.
  void ignore_case_of(std::span<const std::string> path);

  /// `conditions`, and those of all alternatives.
  std::vector<const PathCondition*> all_conditions() const;

  /// Equal for filters that differ only in notation.
  std::string canonical_form() const;
};
// NOLINTEND(misc-no-recursion)

}  // namespace ouro::kv
