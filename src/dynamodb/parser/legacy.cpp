#include "dynamodb/parser/legacy.hpp"

#include "dynamodb/parser/placeholders.hpp"
#include "dynamodb/wire.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace ouro::dynamodb {
namespace {

/// A value of an enumeration of the API, and its meaning.
template <class T>
struct Choice {
  std::string_view name;
  T meaning;
};

constexpr auto comparison_operators = std::to_array<Choice<Predicate::Op>>({
    {"IN", Predicate::Op::in},
    {"NULL", Predicate::Op::not_exists},
    {"BETWEEN", Predicate::Op::between},
    {"LT", Predicate::Op::less},
    {"NOT_CONTAINS", Predicate::Op::contains},
    {"EQ", Predicate::Op::equal},
    {"GT", Predicate::Op::greater},
    {"NOT_NULL", Predicate::Op::exists},
    {"NE", Predicate::Op::not_equal},
    {"LE", Predicate::Op::less_equal},
    {"BEGINS_WITH", Predicate::Op::begins_with},
    {"GE", Predicate::Op::greater_equal},
    {"CONTAINS", Predicate::Op::contains},
});
constexpr auto conditional_operators = std::to_array<Choice<Predicate::Op>>(
    {{"OR", Predicate::Op::disjunction}, {"AND", Predicate::Op::conjunction}});
constexpr auto attribute_actions = std::to_array<Choice<Action::Kind>>(
    {{"ADD", Action::Kind::add}, {"DELETE", Action::Kind::subtract}, {"PUT", Action::Kind::set}});

Error unsatisfied(std::string_view value, std::string_view field, std::string_view rule) {
  return validation_error(fmt::format(
      "1 validation error detected: Value {} at '{}' failed to satisfy constraint: Member must {}",
      value, field, rule));
}

template <class T, std::size_t count>
Result<Choice<T>> choose(Json json, std::string_view field,
                         const std::array<Choice<T>, count>& choices) {
  if (!json) return unsatisfied("null", field, "not be null");
  const Result<std::string> text = json.string();
  if (!text) return text.error();
  const auto found = std::ranges::find(choices, *text, &Choice<T>::name);
  if (found != choices.end()) return *found;
  std::string names;
  for (const Choice<T>& choice : choices)
    names.append(names.empty() ? "" : ", ").append(choice.name);
  return unsatisfied(fmt::format("'{}'", excerpt(*text)), field,
                     fmt::format("satisfy enum value set: [{}]", names));
}

Status check_attribute_count(Json parameter) {
  if (parameter.size() <= legacy_attributes_max) return {};
  return invalid_parameter(
      fmt::format("{} has more than {} attributes", parameter.name(), legacy_attributes_max));
}

/// Of a parameter that maps the names of attributes to objects with these `members`.
Status check_entries(Json parameter, std::span<const std::string_view> members) {
  if (!parameter.is_object()) return parameter.mismatch("an object");
  for (const Json entry : parameter) {
    if (entry && !entry.is_object()) return entry.mismatch("an object");
    if (Status named = check_attribute_name(entry.name()); !named) return named;
    for (const Json member : entry)
      if (member && std::ranges::find(members, member.name()) == members.end())
        return validation_error(fmt::format("The parameter {} is not supported in {}",
                                            excerpt(member.name()), parameter.name()));
  }
  return check_attribute_count(parameter);
}

/// A retry must give the same translation, even if its SDK writes a map in another order.
std::vector<Json> entries_by_name(Json parameter) {
  std::vector<Json> entries;
  entries.reserve(parameter.size());
  for (const Json entry : parameter) entries.push_back(entry);
  std::ranges::sort(entries, {}, &Json::quoted_name);
  return entries;
}

/// The constants of one parameter.
struct Constants {
  std::vector<Value> values{};
  std::size_t size = 0;

  Result<Operand> add(Json json) {
    Result<Value> value = parse_value(json);
    if (!value) return value.error();
    size += size_of(*value);
    if (size > substitutions_size_max)
      return invalid_parameter("The attribute values have exceeded the maximum allowed size");
    values.push_back(std::move(*value));
    return Operand{.value = static_cast<std::uint32_t>(values.size() - 1)};
  }
};

Status check_arguments(const Choice<Predicate::Op>& comparison, std::span<const Value> arguments) {
  const Predicate::Op op = comparison.meaning;
  for (const Value& argument : arguments) {
    const bool is_scalar =
        !is_set(argument.type) && argument.type != Type::list && argument.type != Type::map;
    if (!takes_constant(op, argument.type) || (op == Predicate::Op::contains && !is_scalar) ||
        (op == Predicate::Op::in && !is_ordered(argument.type)))
      return invalid_parameter(
          fmt::format("ComparisonOperator {} is not valid for {} AttributeValue type",
                      comparison.name, name(argument.type)));
    if (argument.type != arguments.front().type)
      return invalid_parameter("AttributeValues inside AttributeValueList must be of same type");
  }
  if (op == Predicate::Op::between && precedes(arguments[1], arguments[0]))
    return validation_error(
        "The BETWEEN condition was provided a range where the lower bound is greater than the "
        "upper bound");
  return {};
}

/// The operator of an entry of Expected, which has a second form with Value and Exists.
Result<Choice<Predicate::Op>> expected_operator(Json entry) {
  const auto invalid = [entry](std::string_view reason) {
    return invalid_parameter(fmt::format("{} for Attribute: {}", reason, excerpt(entry.name())));
  };
  const Json value = entry["Value"], exists = entry["Exists"], list = entry["AttributeValueList"];
  if (value && list) return invalid("Value and AttributeValueList cannot be used together");
  if (const Json comparison = entry["ComparisonOperator"]) {
    if (exists) return invalid("Exists and ComparisonOperator cannot be used together");
    return choose(comparison, "comparisonOperator", comparison_operators);
  }
  if (list) return invalid("AttributeValueList can only be used with a ComparisonOperator");
  const Result<bool> present = exists ? exists.boolean() : Result<bool>(true);
  if (!present) return present.error();
  if (*present && !value)
    return invalid(fmt::format("Value must be provided when Exists is {}", exists.text()));
  if (*present) return Choice<Predicate::Op>{"EQ", Predicate::Op::equal};
  if (value) return invalid("Value cannot be used when Exists is false");
  return Choice<Predicate::Op>{"NULL", Predicate::Op::not_exists};
}

Status translate_comparison(Json entry, std::string_view parameter, Constants& constants,
                            std::vector<Predicate>& predicates) {
  using enum Predicate::Op;
  const bool is_expected = parameter == "Expected";
  const Result<Choice<Predicate::Op>> comparison =
      is_expected ? expected_operator(entry)
                  : choose(entry["ComparisonOperator"], "comparisonOperator", comparison_operators);
  if (!comparison) return comparison.error();
  const Predicate::Op op = comparison->meaning;
  if (parameter == "KeyConditions" && op != begins_with && (op == not_equal || op > between))
    return validation_error("Attempted conditional constraint is not an indexable operation");
  const Json list = entry["AttributeValueList"];
  if (list && !list.is_array()) return list.mismatch("an array");
  std::vector<Json> arguments;
  if (is_expected && entry["Value"]) arguments.push_back(entry["Value"]);
  if (!takes_operands(op, 1 + arguments.size() + list.size()))
    return invalid_parameter(fmt::format(
        "Invalid number of argument(s) for the {} ComparisonOperator", comparison->name));
  for (const Json argument : list) arguments.push_back(argument);

  const Operand attribute{.path = {entry.name()}};
  predicates.push_back({op, {attribute}});
  for (const Json argument : arguments) {
    const Result<Operand> constant = constants.add(argument);
    if (!constant) return constant.error();
    predicates.back().operands.push_back(*constant);
  }
  // Unlike NOT contains(), it fails for an absent attribute.
  if (comparison->name == "NOT_CONTAINS")
    predicates.insert(predicates.end(), {{negation}, {exists, {attribute}}, {conjunction}});
  return check_arguments(*comparison, std::span(constants.values).last(arguments.size()));
}

Result<Action> translate_action(Json entry, Constants& constants) {
  Action action{.path = {entry.name()}};
  if (const Json named = entry["Action"]) {
    const Result<Choice<Action::Kind>> choice = choose(named, "action", attribute_actions);
    if (!choice) return choice.error();
    action.kind = choice->meaning;
  }
  if (!entry["Value"]) {
    if (std::exchange(action.kind, Action::Kind::remove) == Action::Kind::subtract) return action;
    return invalid_parameter("Only DELETE action is allowed when no attribute value is specified");
  }
  const Result<Operand> constant = constants.add(entry["Value"]);
  if (!constant) return constant.error();
  action.terms.push_back({.operand = *constant});
  const Type type = constants.values.back().type;
  if (action.kind == Action::Kind::subtract && !is_set(type))
    return invalid_parameter(
        fmt::format("DELETE action with value is not supported for the type {}", name(type)));
  if (action.kind == Action::Kind::add && type == Type::list) action.kind = Action::Kind::append;
  if (action.kind == Action::Kind::add && type != Type::number && !is_set(type))
    return invalid_parameter(
        fmt::format("ADD action is not supported for the type {}", name(type)));
  return action;
}

}  // namespace

Result<Predicate::Op> translate_conditional_operator(Json parameter) {
  if (!parameter) return Predicate::Op::conjunction;
  const Result<Choice<Predicate::Op>> choice =
      choose(parameter, "conditionalOperator", conditional_operators);
  if (!choice) return choice.error();
  return choice->meaning;
}

Result<Condition> translate_conditions(Json parameter, Predicate::Op junction) {
  constexpr std::array<std::string_view, 4> members{"ComparisonOperator", "AttributeValueList",
                                                    "Value", "Exists"};
  const auto allowed = std::span(members).first(parameter.name() == "Expected" ? 4 : 2);
  if (const Status valid = check_entries(parameter, allowed); !valid) return valid.error();
  Constants constants;
  std::vector<Predicate> predicates;
  for (const Json entry : entries_by_name(parameter)) {
    const bool is_first = predicates.empty();
    const Status translated = translate_comparison(entry, parameter.name(), constants, predicates);
    if (!translated) return translated.error();
    if (!is_first) predicates.push_back({junction});
  }
  return Condition{std::move(predicates), std::move(constants.values)};
}

Result<Update> translate_attribute_updates(Json parameter) {
  constexpr std::array<std::string_view, 2> members{"Action", "Value"};
  if (const Status valid = check_entries(parameter, members); !valid) return valid.error();
  Constants constants;
  std::vector<Action> actions;
  for (const Json entry : entries_by_name(parameter)) {
    Result<Action> action = translate_action(entry, constants);
    if (!action) return action.error();
    actions.push_back(std::move(*action));
  }
  return make_update(std::move(actions), std::move(constants.values));
}

Result<Projection> translate_attributes_to_get(Json parameter) {
  if (!parameter.is_array()) return parameter.mismatch("an array");
  if (parameter.empty())
    return unsatisfied("'[]'", "attributesToGet", "have length greater than or equal to 1");
  if (const Status valid = check_attribute_count(parameter); !valid) return valid.error();
  Projection projection;
  for (const Json element : parameter) {
    const Result<std::string> attribute = element.string();
    if (!attribute) return attribute.error();
    if (const Status named = check_attribute_name(*attribute); !named) return named.error();
    projection.paths.push_back({*attribute});
  }
  std::ranges::sort(projection.paths);
  const auto repeated = std::ranges::adjacent_find(projection.paths);
  if (repeated == projection.paths.end()) return projection;
  return invalid_parameter("Duplicate value in attribute name: " + excerpt(root_of(*repeated)));
}

}  // namespace ouro::dynamodb
