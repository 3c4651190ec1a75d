#include "dynamodb/expressions.hpp"

#include "dynamodb/parser/grammar.hpp"
#include "dynamodb/parser/legacy.hpp"

#include <fmt/core.h>

#include <array>
#include <utility>

namespace ouro::dynamodb {
namespace {

/// An expression of a request, and the legacy parameter that it replaces. Both are absent if the
/// operation has no such parameter.
struct Parameter {
  std::string_view title{};
  Json expression{};
  Json legacy{};
};

void add_to_list(std::string& list, std::string_view separator, std::string_view item) {
  list.append(list.empty() ? "" : separator).append(item);
}

class ExpressionReader {
 public:
  ExpressionReader(Json request, const ExpressionUse& use) {
    const auto parameter = [request](std::string_view title, std::string_view legacy) {
      return Parameter{title, request[title], request[legacy]};
    };
    if (use.projection) projection_ = parameter("ProjectionExpression", "AttributesToGet");
    if (use.update) update_ = parameter("UpdateExpression", "AttributeUpdates");
    if (use.condition) condition_ = parameter("ConditionExpression", "Expected");
    if (use.filter)
      filter_ = parameter("FilterExpression", use.key_condition ? "QueryFilter" : "ScanFilter");
    if (use.key_condition) key_ = parameter("KeyConditionExpression", "KeyConditions");
    if (use.condition || use.filter) junction_ = request["ConditionalOperator"];
    names_ = request["ExpressionAttributeNames"];
    if (use.update || use.condition || use.filter || use.key_condition)
      values_ = request["ExpressionAttributeValues"];
  }

  Result<Expressions> read() {
    bool has_expression = false, has_legacy = static_cast<bool>(junction_);
    for (const Parameter* parameter : all()) {
      has_expression = has_expression || parameter->expression;
      has_legacy = has_legacy || parameter->legacy;
    }
    if (has_expression) {
      const std::string legacy = exclusive_legacy_parameters();
      if (!legacy.empty()) return mixed_forms(legacy);
    }
    if (names_ && !has_expression)
      return validation_error(
          "ExpressionAttributeNames can only be specified when using expressions");
    if (values_ && !update_.expression && !condition_.expression && !filter_.expression &&
        !key_.expression)
      return needless_values();
    Expressions result;
    if (has_expression) parse_all(result);
    if (has_legacy) translate_all(result);
    if (!status_) return status_.error();
    if (!key_.title.empty() && !result.key_condition)
      return validation_error(
          "Either the KeyConditions or KeyConditionExpression parameter must be specified in the "
          "request.");
    return result;
  }

 private:
  std::array<const Parameter*, 5> all() const {
    return {&projection_, &update_, &condition_, &filter_, &key_};
  }

  /// The names of the request's legacy parameters that rule out expressions. KeyConditions rules
  /// out only KeyConditionExpression, which is younger than the other expressions.
  std::string exclusive_legacy_parameters() const {
    std::string names;
    for (const Parameter* parameter : all())
      if (parameter != &key_ && parameter->legacy)
        add_to_list(names, ", ", parameter->legacy.name());
    if (junction_) add_to_list(names, ", ", junction_.name());
    if (key_.legacy && key_.expression) add_to_list(names, ", ", key_.legacy.name());
    return names;
  }

  Error mixed_forms(std::string_view legacy) const {
    std::string expressions;
    for (const Parameter* parameter : all())
      if (parameter->expression) add_to_list(expressions, ", ", parameter->title);
    return validation_error(fmt::format(
        "Can not use both expression and non-expression parameters in the same request: "
        "Non-expression parameters: {{{}}} Expression parameters: {{{}}}",
        legacy, expressions));
  }

  Error needless_values() const {
    std::string absent;
    std::size_t count = 0;
    for (const Parameter* parameter : all()) {
      if (parameter == &projection_ || parameter->title.empty()) continue;
      add_to_list(absent, " and ", parameter->title);
      ++count;
    }
    return validation_error(fmt::format(
        "ExpressionAttributeValues can only be specified when using expressions: {} {} null",
        absent, count == 1 ? "is" : "are"));
  }

  /// The value, or nothing after noting the first error.
  template <class T>
  std::optional<T> take(Result<T> result) {
    if (result) return std::move(*result);
    if (status_) status_ = result.error();
    return std::nullopt;
  }

  template <class T>
  std::optional<T> parse(const Parameter& parameter, T (*grammar)(Scanner&)) {
    if (!status_ || !parameter.expression) return std::nullopt;
    const std::optional<std::string> text = take(parameter.expression.string());
    if (!text) return std::nullopt;
    Scanner scanner(parameter.title, *text, placeholders_);
    T parsed = grammar(scanner);
    status_ = scanner.finish();
    return parsed;
  }

  void parse_all(Expressions& result) {
    status_ = placeholders_.read(names_, values_);
    result.update = parse(update_, read_update);
    result.condition = parse(condition_, read_condition);
    result.key_condition = parse(key_, read_condition);
    result.filter = parse(filter_, read_condition);
    result.projection = parse(projection_, read_projection);
    if (status_) status_ = placeholders_.check_all_used();
  }

  std::optional<Condition> translate(Json conditions, Predicate::Op junction) {
    if (conditions.is_object() && conditions.empty()) return std::nullopt;
    return take(translate_conditions(conditions, junction));
  }

  void translate_all(Expressions& result) {
    const std::optional<Predicate::Op> junction = take(translate_conditional_operator(junction_));
    if (!junction) return;
    if (projection_.legacy)
      result.projection = take(translate_attributes_to_get(projection_.legacy));
    if (update_.legacy) result.update = take(translate_attribute_updates(update_.legacy));
    if (condition_.legacy) result.condition = translate(condition_.legacy, *junction);
    if (filter_.legacy) result.filter = translate(filter_.legacy, *junction);
    if (key_.legacy) result.key_condition = translate(key_.legacy, Predicate::Op::conjunction);
    if (status_ && junction_ && !result.condition && !result.filter)
      status_ = validation_error("ConditionalOperator cannot be used without a filter or Expected");
  }

  Parameter projection_, update_, condition_, filter_, key_;
  Json junction_, names_, values_;
  Placeholders placeholders_;
  Status status_;
};

}  // namespace

Result<Expressions> parse_expressions(Json request, const ExpressionUse& use) {
  return ExpressionReader(request, use).read();
}

}  // namespace ouro::dynamodb
