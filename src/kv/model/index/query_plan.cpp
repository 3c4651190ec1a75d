#include "kv/model/index/query_plan.hpp"

#include "base/check.hpp"
#include "kv/model/index/term.hpp"
#include "kv/model/storage_key.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

/// A condition on an indexed field, and the filter that holds it.
struct ScopedCondition {
  const PathCondition* condition = nullptr;
  const Filter* scope = nullptr;
  std::size_t depth = 0;  ///< The names of the field's path that lead to `scope`.
};

/// Prefers a condition within `element`, which can seek together with its neighbors.
// NOLINTNEXTLINE(misc-no-recursion): the depth is limited to query_conditions_max.
ScopedCondition condition_on(const Filter& filter, const JsonPath& path, std::size_t depth) {
  const std::span<const std::string> rest = std::span(path).subspan(depth);
  ScopedCondition found;
  for (const PathCondition& condition : filter.conditions) {
    const std::size_t shared = shared_names(condition.path, rest);
    if (shared < condition.path.size()) continue;
    // A subscript applies to the array, whereas the paths within `element` begin below it.
    if (shared < rest.size() && !condition.element.empty() && !subscript_of(rest[shared])) {
      const ScopedCondition inner = condition_on(condition.element.front(), path, depth + shared);
      if (inner.scope != nullptr) return inner;
    }
    if (shared < rest.size() || condition.tests.empty() || found.scope != nullptr) continue;
    // An element that lacks the field equals null, but need not have a row.
    if (depth == 0 || !condition.accepts("null")) found = {&condition, &filter, depth};
  }
  return found;
}

/// One end of a range of ascending terms.
struct TermBound {
  std::string prefix;
  bool inclusive = true;  ///< Of the terms that begin with `prefix`.
};

/// Of the rows that begin with `start` and continue with a term that may pass the inequality.
PositionRange range_after(const std::string& start, const ScalarTest& test,
                          const IndexedField& field) {
  using Operator = ScalarTest::Operator;
  std::string term;
  const bool cut = !append_term(term, test.operands.front(), false, field.ignore_case);
  const TermType type = type_of_term(term);
  if (test.op == Operator::prefix) term.pop_back();
  TermBound low{term, test.op != Operator::gt || cut};
  TermBound high{term, test.op != Operator::lt || cut};
  if (test.op == Operator::lt || test.op == Operator::lte) low.prefix.assign(1, type.first);
  if (test.op == Operator::gt || test.op == Operator::gte) high.prefix.assign(1, type.last);
  if (field.descending) {
    std::swap(low, high);
    invert_term(low.prefix);
    invert_term(high.prefix);
  }
  return {low.inclusive ? start + low.prefix : prefix_end(start + low.prefix),
          high.inclusive ? prefix_end(start + high.prefix) : start + high.prefix};
}

/// The sorted terms of all values that the condition accepts; nothing if it has no equality.
std::optional<std::vector<std::string>> accepted_terms(const PathCondition& condition,
                                                       const IndexedField& field) {
  const auto equality = std::ranges::find_if(condition.tests, &ScalarTest::is_equality);
  if (equality == condition.tests.end()) return std::nullopt;
  std::vector<std::string> terms;
  for (const std::string& operand : equality->operands)
    if (condition.accepts(operand))
      append_term(terms.emplace_back(), operand, field.descending, field.ignore_case);
  std::ranges::sort(terms);
  terms.erase(std::unique(terms.begin(), terms.end()), terms.end());
  return terms;
}

}  // namespace

void PositionRange::intersect(const PositionRange& other) {
  if (other.start > start) start = other.start;
  if (end.empty() || (!other.end.empty() && other.end < end)) end = other.end;
}

QueryPlan::QueryPlan(Filter filter, const IndexSchema& index, bool reverse)
    : filter_(std::move(filter)), index_(index), reverse_(reverse) {
  const std::vector<IndexedField>& indexed = index.fields();
  std::array<ScopedCondition, cluster::IndexLimits::fields> found;
  for (std::size_t i = 0; i < indexed.size(); ++i) {
    if (indexed[i].ignore_case) filter_.ignore_case_of(indexed[i].path);
    found[i] = condition_on(filter_, indexed[i].path, 0);
    all_[i] = joint_[i] = found[i].condition;
    if (all_[i] == nullptr) continue;
    for (std::size_t earlier = 0; index.layout().per_element && earlier < i; ++earlier) {
      const std::size_t shared = shared_names(indexed[earlier].path, indexed[i].path);
      const bool same_element = found[earlier].scope == found[i].scope && shared == found[i].depth;
      if (joint_[earlier] != nullptr && shared > 0 && !same_element) joint_[i] = nullptr;
    }
    for (const ScalarTest& exact : all_[i]->tests) {
      ScalarTest test{exact.op};
      for (const std::string& operand : exact.operands)
        if (!append_term(test.terms.emplace_back(), operand, false, indexed[i].ignore_case))
          row_tests_[i].truncated.push_back(test.terms.back());
      std::ranges::sort(test.terms);
      row_tests_[i].tests.push_back(std::move(test));
    }
    std::ranges::sort(row_tests_[i].truncated);
  }
}

std::optional<std::string> QueryPlan::listed_tuple(const JsonTree& document) const {
  if (!filter_.matches(document, JsonTree::root, index_.layout().subscripts)) return std::nullopt;
  std::optional<std::string> tuple = candidate_tuple(document);
  check(tuple.has_value());
  return tuple;
}

std::optional<std::string> QueryPlan::candidate_tuple(const JsonTree& document) const {
  std::optional<std::string> tuple = first_tuple(index_.layout(), document, all_, reverse_);
  if (tuple || !depends_on_correlation()) return tuple;
  // Different elements satisfy the conditions.
  return first_tuple(index_.layout(), document, joint_, reverse_);
}

std::vector<PositionRange> QueryPlan::ranges(bool correlated) const {
  if (index_.is_key_order()) return {PositionRange()};
  const FieldConditions& conditions = correlated ? joint_ : all_;
  std::vector<std::string> starts(1);  // the tuples of the leading fields that have equalities
  std::span<const ScalarTest> inequalities;
  std::size_t next = 0;
  for (; next < index_.fields().size() && conditions[next] != nullptr; ++next) {
    const auto terms = accepted_terms(*conditions[next], index_.fields()[next]);
    if (!terms) inequalities = conditions[next]->tests;
    if (!terms || starts.size() * terms->size() > query_ranges_max) break;
    for (const std::string& start : std::exchange(starts, {}))
      for (const std::string& term : *terms) starts.push_back(start + term);
  }
  const PositionRange tuples{std::string(1, oversized_marker + 1),
                             std::string(1, correlated_marker.front())};
  std::vector<PositionRange> found;
  for (const std::string& start : starts) {
    PositionRange range{start, prefix_end(start)};
    range.intersect(tuples);
    for (const ScalarTest& test : inequalities)
      range.intersect(range_after(start, test, index_.fields()[next]));
    if (!range.empty()) found.push_back(std::move(range));
  }
  return found;
}

PositionRange QueryPlan::bounds() const {
  std::vector<PositionRange> all = ranges(true);
  if (all.empty()) return {std::string(correlated_marker), std::string(correlated_marker)};
  return {std::move(all.front().start), std::move(all.back().end)};
}

QueryPlan::Fit QueryPlan::fit_of(std::string_view tuple, const FieldConditions& conditions) const {
  Fit fit = Fit::yes;
  std::string inverted;
  for (std::size_t i = 0; i < index_.fields().size(); ++i) {
    const bool descending = index_.fields()[i].descending;
    std::string_view term = tuple.substr(0, term_size(tuple, descending));
    if (term.empty()) return Fit::unknown;
    tuple.remove_prefix(term.size());
    if (conditions[i] == nullptr) continue;
    if (descending) {
      invert_term(inverted.assign(term));
      term = inverted;
    }
    const auto holds = [term](const ScalarTest& test) { return test.holds_for(term); };
    if (std::binary_search(row_tests_[i].truncated.begin(), row_tests_[i].truncated.end(), term))
      fit = Fit::unknown;
    else if (!std::ranges::all_of(row_tests_[i].tests, holds))
      return Fit::no;
  }
  return fit;
}

bool QueryPlan::may_list(std::string_view position, const RowLinks& links) const {
  const std::string_view earlier = reverse_ ? links.next : links.previous;
  if (!earlier.empty() && fit_of(earlier, all_) == Fit::yes) return false;
  if (fit_of(position, all_) != Fit::no) return true;
  return links.correlated && fit_of(position, joint_) != Fit::no &&
         fit_of(earlier, joint_) != Fit::yes;
}

bool QueryPlan::proves_match(std::string_view position) const {
  // A row also has the term of null for a field that is no scalar.
  const auto is_decided = [this](const PathCondition& condition) {
    return std::ranges::count(all_, &condition) > 0 && !condition.excluded && !condition.exists &&
           condition.element.empty() && !condition.accepts("null");
  };
  return filter_.alternatives.empty() && std::ranges::all_of(filter_.conditions, is_decided) &&
         fit_of(position, all_) == Fit::yes;
}

}  // namespace ouro::kv
