#include "kv/model/index/filter.hpp"

#include "base/coding.hpp"
#include "base/decimal.hpp"
#include "kv/model/index/term.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <unordered_set>
#include <utility>

// NOLINTBEGIN(misc-no-recursion): the depth is limited to query_conditions_max.
namespace ouro::kv {
namespace {

/// In the order of ScalarTest::Operator.
constexpr std::array<std::string_view, 7> operator_names{"eq",  "gt",     "gte", "lt",
                                                         "lte", "prefix", "in"};

Error bad_condition(const std::string& path, const std::string& why) {
  return {ErrorCode::invalid_argument, "the condition on " + path + " " + why};
}

Error beyond_query_limit(std::size_t limit, const std::string& unit) {
  return {ErrorCode::invalid_argument,
          "a query may have at most " + std::to_string(limit) + " " + unit};
}

/// Reads one `where`, and counts its parts against the limits.
class FilterParser {
 public:
  explicit FilterParser(const JsonTree& query) : query_(query) {}

  /// Adds the conditions of the object `where` to `filter`.
  Status read(JsonTree::Node where, Filter& filter) {
    std::vector<JsonPath> paths;
    for (const JsonTree::Node member : children(where)) {
      const std::string name = query_.name(member);
      // A condition is never an array, so these names remain usable as paths.
      if (query_.is_array(member) && (name == "any" || name == "all")) {
        if (Status done = read_list(name, member, filter); !done) return done;
        continue;
      }
      Result<PathCondition> condition = read_condition(name, member);
      if (!condition) return condition.error();
      if (std::ranges::count(paths, condition->path) > 0)
        return bad_condition(name, "is given twice");
      paths.push_back(condition->path);
      const auto place =
          std::ranges::upper_bound(filter.conditions, condition->path, {}, &PathCondition::path);
      filter.conditions.insert(place, *std::move(condition));
    }
    return {};
  }

 private:
  std::vector<JsonTree::Node> children(JsonTree::Node parent) const {
    std::vector<JsonTree::Node> nodes;
    query_.for_each_child(parent, [&nodes](JsonTree::Node child) { nodes.push_back(child); });
    return nodes;
  }

  Status count_condition() {
    if (++conditions_ <= query_conditions_max) return {};
    return beyond_query_limit(query_conditions_max, "conditions");
  }

  Status read_list(const std::string& name, JsonTree::Node list, Filter& filter) {
    Status done = count_condition();
    std::vector<Filter> options;
    for (const JsonTree::Node each : children(list)) {
      if (!done) break;
      if (!query_.is_object(each))
        return Error{ErrorCode::invalid_argument,
                     name + R"( must be an array of objects, such as [{"a":1},{"b":2}])"};
      const std::size_t before = conditions_;
      done = read(each, name == "any" ? options.emplace_back() : filter);
      if (done && conditions_ == before) done = count_condition();
    }
    if (name == "any") filter.alternatives.push_back(std::move(options));
    return done;
  }

  Result<PathCondition> read_condition(const std::string& dotted, JsonTree::Node member) {
    Result<JsonPath> path = parse_path(dotted);
    if (!path) return path.error();
    PathCondition condition;
    condition.path = *std::move(path);
    const bool has_operators = query_.is_object(member);
    const std::vector<JsonTree::Node> operands =
        has_operators ? children(member) : std::vector<JsonTree::Node>(1, member);
    if (operands.empty()) return bad_condition(dotted, "has no operator");
    for (const JsonTree::Node operand : operands) {
      Status done = count_condition();
      if (done)
        done =
            read_operator(dotted, has_operators ? query_.name(operand) : "eq", operand, condition);
      if (!done) return done.error();
    }
    std::ranges::sort(condition.tests, {}, &ScalarTest::op);
    return condition;
  }

  Status read_operator(const std::string& dotted, const std::string& name, JsonTree::Node operand,
                       PathCondition& condition) {
    if (name == "element") {
      if (query_.is_object(operand)) return read(operand, condition.element.emplace_back());
      return bad_condition(dotted, "needs an object of conditions for element");
    }
    if (name == "exists") {
      condition.exists = query_.text(operand) == "true";
      if (*condition.exists) return {};
      if (query_.text(operand) != "false")
        return bad_condition(dotted, "needs true or false for exists");
      // An absent field equals null, by which an index finds it.
      condition.tests.push_back({ScalarTest::Operator::eq, {"null"}, {exact_term("null")}});
      return {};
    }
    if (name == "ne") return read_operands(dotted, operand, condition.excluded.emplace());
    const auto* const known = std::ranges::find(operator_names, name);
    if (known == operator_names.end())
      return bad_condition(dotted, "has the unknown operator \"" + name +
                                       "\"; valid operators: eq, ne, gt, gte, lt, lte, prefix, in, "
                                       "exists, element");
    condition.tests.push_back({static_cast<ScalarTest::Operator>(known - operator_names.begin())});
    return read_operands(dotted, operand, condition.tests.back());
  }

  Status read_operands(const std::string& dotted, JsonTree::Node operand, ScalarTest& test) {
    std::vector<JsonTree::Node> values(1, operand);
    if (test.op == ScalarTest::Operator::in) {
      if (!query_.is_array(operand)) return bad_condition(dotted, "needs an array for in");
      values = children(operand);
      in_values_ += values.size();
      if (in_values_ > query_in_values_max)
        return beyond_query_limit(query_in_values_max, "values for in");
    }
    for (const JsonTree::Node value : values) {
      const std::string_view text = query_.text(value);
      if (!query_.is_scalar(value))
        return bad_condition(dotted, "must compare with a string, a number, true, false or null");
      if (test.op == ScalarTest::Operator::prefix && !query_.is_string(value))
        return bad_condition(dotted, "needs a string for prefix");
      if (is_number_scalar(text) && !Decimal::parse(text))
        return bad_condition(dotted, "has a number whose exponent is too long");
      test.operands.emplace_back(text);
    }
    test.compile(false);
    return {};
  }

  const JsonTree& query_;
  std::size_t conditions_ = 0;
  std::size_t in_values_ = 0;
};

bool passes_all(const std::vector<ScalarTest>& tests, std::string_view term) {
  return std::ranges::all_of(tests,
                             [term](const ScalarTest& test) { return test.holds_for(term); });
}

std::vector<std::string> distinct_terms(const JsonScalars& scalars, bool ignore_case) {
  std::unordered_set<std::string_view> seen;
  std::vector<std::string> terms;
  for (const std::string_view scalar : scalars)
    if (seen.insert(scalar).second) terms.push_back(exact_term(scalar, ignore_case));
  return terms;
}

/// Evaluates filters for one object. Conditions on the same long array share its values and terms,
/// which cost far more than the comparisons.
class ObjectMatcher {
 public:
  ObjectMatcher(const JsonTree& document, JsonTree::Node object, Subscripts subscripts)
      : document_(document), object_(object), subscripts_(subscripts) {}

  bool matches(const Filter& filter) {
    for (const PathCondition& condition : filter.conditions)
      if (!holds(condition)) return false;
    return std::ranges::all_of(filter.alternatives, [this](const std::vector<Filter>& options) {
      return std::ranges::any_of(options, [this](const Filter& each) { return matches(each); });
    });
  }

 private:
  static constexpr std::size_t long_array_size = 64;

  struct LongArray {
    const PathCondition* first = nullptr;  // that read it
    PathValues values;
    std::vector<std::string> terms{};  // made for the second condition
  };

  bool holds(const PathCondition& condition) {
    for (LongArray& array : arrays_) {
      if (array.first->path != condition.path || array.first->ignore_case != condition.ignore_case)
        continue;
      if (array.terms.empty())
        array.terms = distinct_terms(array.values.scalars, condition.ignore_case);
      return holds(condition, array.values, array.terms);
    }
    PathValues values = values_at(document_, object_, condition.path, subscripts_);
    if (values.scalars.empty() && values.objects.empty()) values.scalars.emplace_back("null");
    const bool held = holds(condition, values, {});
    if (values.scalars.size() >= long_array_size)
      arrays_.push_back({&condition, std::move(values)});
    return held;
  }

  /// `terms` are those of the scalars, or empty.
  bool holds(const PathCondition& condition, const PathValues& values,
             std::span<const std::string> terms) const {
    const auto any_term = [&](const auto& test) {
      if (!terms.empty()) return std::ranges::any_of(terms, test);
      return std::ranges::any_of(values.scalars, [&](std::string_view scalar) {
        return test(exact_term(scalar, condition.ignore_case));
      });
    };
    const auto is_accepted = [&](std::string_view term) {
      return passes_all(condition.tests, term);
    };
    const auto is_excluded = [&](std::string_view term) {
      return condition.excluded->holds_for(term);
    };
    if (condition.exists && *condition.exists != values.exists) return false;
    if (!condition.tests.empty() && !any_term(is_accepted)) return false;
    if (condition.excluded && any_term(is_excluded)) return false;
    if (condition.element.empty()) return true;
    return std::ranges::any_of(values.objects, [&](JsonTree::Node each) {
      return condition.element.front().matches(document_, each, subscripts_);
    });
  }

  const JsonTree& document_;
  JsonTree::Node object_;
  Subscripts subscripts_;
  std::vector<LongArray> arrays_;  // at most query_conditions_max
};

/// The form of the operators of release 0.4.0 must not change, because cursors outlive an upgrade.
void put_condition(std::string& bytes, const PathCondition& condition) {
  put_varint(bytes, condition.path.size());
  for (const std::string& name : condition.path) put_sized(bytes, name);
  put_varint(bytes, condition.tests.size());
  for (const ScalarTest& test : condition.tests) {
    bytes += static_cast<char>(test.op);
    for (const std::string& term : test.terms) put_sized(bytes, term);
  }
  if (condition.excluded) put_sized(bytes.append("ne"), condition.excluded->terms.front());
  if (condition.exists) bytes += *condition.exists ? "present" : "absent";
  for (const Filter& element : condition.element)
    put_sized(bytes.append("element"), element.canonical_form());
}

}  // namespace

void ScalarTest::compile(bool ignore_case) {
  terms.clear();
  for (const std::string& operand : operands) terms.push_back(exact_term(operand, ignore_case));
  std::ranges::sort(terms);
}

bool ScalarTest::holds_for(std::string_view term) const {
  if (is_equality()) return std::binary_search(terms.begin(), terms.end(), term);
  const std::string_view operand = terms.front();
  if (type_of_term(term) != type_of_term(operand)) return false;
  if (op == Operator::prefix) return term.starts_with(unterminated(operand));
  if (term == operand) return op == Operator::gte || op == Operator::lte;
  return (term > operand) == (op == Operator::gt || op == Operator::gte);
}

bool PathCondition::accepts(std::string_view scalar) const {
  return passes_all(tests, exact_term(scalar, ignore_case));
}

Result<Filter> Filter::parse(const JsonTree& query, JsonTree::Node where) {
  if (!query.is_object(where))
    return Error{ErrorCode::invalid_argument,
                 R"(where must be an object, such as {"customer":"ann","total":{"gt":10}})"};
  Filter filter;
  if (const Status read = FilterParser(query).read(where, filter); !read) return read.error();
  return filter;
}

bool Filter::matches(const JsonTree& document, JsonTree::Node object, Subscripts subscripts) const {
  return ObjectMatcher(document, object, subscripts).matches(*this);
}

void Filter::ignore_case_of(std::span<const std::string> path) {
  for (std::vector<Filter>& options : alternatives)
    for (Filter& option : options) option.ignore_case_of(path);
  for (PathCondition& condition : conditions) {
    const std::size_t shared = shared_names(condition.path, path);
    if (shared < condition.path.size()) continue;
    for (Filter& element : condition.element) element.ignore_case_of(path.subspan(shared));
    if (shared < path.size()) continue;
    condition.ignore_case = true;
    for (ScalarTest& test : condition.tests) test.compile(true);
    if (condition.excluded) condition.excluded->compile(true);
  }
}

std::vector<const PathCondition*> Filter::all_conditions() const {
  std::vector<const PathCondition*> all;
  all.reserve(conditions.size());
  for (const PathCondition& condition : conditions) all.push_back(&condition);
  for (const std::vector<Filter>& options : alternatives)
    for (const Filter& option : options)
      std::ranges::copy(option.all_conditions(), std::back_inserter(all));
  return all;
}

std::string Filter::canonical_form() const {
  std::string bytes;
  for (const PathCondition& condition : conditions) put_condition(bytes, condition);
  for (const std::vector<Filter>& options : alternatives) {
    put_varint(bytes.append("any"), options.size());
    for (const Filter& option : options) put_sized(bytes, option.canonical_form());
  }
  return bytes;
}

}  // namespace ouro::kv
// NOLINTEND(misc-no-recursion)
