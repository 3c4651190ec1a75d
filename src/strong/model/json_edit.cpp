#include "strong/model/json_edit.hpp"

#include "base/decimal.hpp"
#include "base/text.hpp"
#include "json/json_value.hpp"
#include "kv/model/index/path.hpp"
#include "strong/model/numbers.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::strong {
namespace {

Outcome<JsonValue> parse_json_object(std::string_view text, FailureCode code, std::string what) {
  Result<JsonValue> value = parse_json_value(text);
  if (value && value->is_object()) return std::move(*value);
  what += " is not a JSON object";
  return Failure{code, value ? what : what + ": " + value.error().message};
}

Outcome<JsonValue> parse_stored_object(std::string_view document) {
  return parse_json_object(document, FailureCode::not_a_document, "the stored value");
}

Outcome<JsonValue> parse_patch_object(std::string_view patch) {
  return parse_json_object(patch, FailureCode::invalid_argument, "the patch");
}

std::string json_text_of(const JsonValue& value) {
  std::string text;
  append_json(text, value);
  return text;
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the parser allows.
JsonValue merged_value(JsonValue target, JsonValue patch) {
  if (!patch.is_object()) return patch;
  JsonValue merged;
  auto old = target.members.begin();
  for (JsonMember& member : patch.members) {
    for (; old != target.members.end() && old->name < member.name; ++old)
      merged.members.push_back(std::move(*old));
    JsonValue before;
    if (old != target.members.end() && old->name == member.name) before = std::move(old++->value);
    if (member.value.is_null()) continue;
    member.value = merged_value(std::move(before), std::move(member.value));
    merged.members.push_back(std::move(member));
  }
  std::move(old, target.members.end(), std::back_inserter(merged.members));
  return merged;
}

Failure parent_is_no_object(std::string_view path) {
  return Failure{FailureCode::not_a_document,
                 "a parent of the field " + std::string(path) +
                     " is not a JSON object; a path does not enter arrays"};
}

/// Whether a query could find something at `step` below `value`: a position or a member of an
/// element.
bool may_select_elements(const JsonValue& value, const std::string& step) {
  return value.text.starts_with('[') &&
         (parse_integer<std::size_t>(step) || value.text.contains('{'));
}

/// Nothing if the field is absent. It is absent below a scalar too, unless it is read `as_number`:
/// it would then count as 0, although an add could not create it.
Outcome<std::optional<JsonValue>> read_field(std::string_view document, std::string_view path,
                                             bool as_number = false) {
  const Outcome<std::vector<std::string>> names = parse_field_path(path);
  if (!names) return names.error();
  Outcome<JsonValue> root = parse_stored_object(document);
  if (!root) return root.error();
  JsonValue* value = &*root;
  for (const std::string& step : *names) {
    if (may_select_elements(*value, step) ||
        (as_number && !value->is_object() && !value->is_null()))
      return parent_is_no_object(path);
    const auto member = std::ranges::lower_bound(value->members, step, {}, &JsonMember::name);
    if (member == value->members.end() || member->name != step) return std::optional<JsonValue>();
    value = &member->value;
  }
  return std::optional<JsonValue>(std::move(*value));
}

std::string number_text_of(const JsonValue& field) { return field.is_null() ? "0" : field.text; }

bool scalars_equal(const JsonValue& a, const JsonValue& b) {
  if (a.text == b.text) return true;
  if (a.text.starts_with('"') && b.text.starts_with('"'))
    return json_string_of(a) == json_string_of(b);
  const std::optional<Decimal> number = Decimal::parse(a.text);
  return number && number == Decimal::parse(b.text);
}

}  // namespace

Outcome<std::vector<std::string>> parse_field_path(std::string_view path) {
  const auto invalid = [](const std::string& rule) {
    return Failure{FailureCode::invalid_argument, "the path of a field " + rule};
  };
  if (path.size() > field_path_size_max || !is_utf8(path))
    return invalid("must be UTF-8 of at most " + std::to_string(field_path_size_max) + " bytes");
  Result<kv::JsonPath> names = kv::parse_path(path);
  if (!names) return Failure{FailureCode::invalid_argument, names.error().message};
  if (names->size() > field_path_names_max)
    return invalid("must have at most " + std::to_string(field_path_names_max) + " names");
  return *std::move(names);
}

std::optional<Failure> check_merge_patch(std::string_view patch) {
  const Outcome<JsonValue> parsed = parse_patch_object(patch);
  if (parsed) return std::nullopt;
  return parsed.error();
}

Outcome<std::string> merge_patch(std::string_view document, std::string_view patch) {
  Outcome<JsonValue> changes = parse_patch_object(patch);
  if (!changes) return changes.error();
  Outcome<JsonValue> root = parse_stored_object(document);
  if (!root) return root.error();
  return json_text_of(merged_value(std::move(*root), std::move(*changes)));
}

Outcome<FieldSum> add_to_field(std::string_view document, const Operation& add) {
  const Outcome<std::vector<std::string>> names = parse_field_path(add.field);
  if (!names) return names.error();
  Outcome<JsonValue> root = parse_stored_object(document);
  if (!root) return root.error();
  JsonValue* value = &*root;
  for (const std::string& step : *names) {
    if (value->is_null()) *value = JsonValue();
    if (!value->is_object()) return parent_is_no_object(add.field);
    auto member = std::ranges::lower_bound(value->members, step, {}, &JsonMember::name);
    if (member == value->members.end() || member->name != step)
      member = value->members.insert(member, JsonMember{step, JsonValue{"null", {}}});
    value = &member->value;
  }
  Outcome<std::string> sum = add_number(number_text_of(*value), add);
  if (!sum) return sum.error();
  value->text = *sum;
  return FieldSum{json_text_of(*root), *std::move(sum)};
}

Outcome<bool> has_field(std::string_view document, std::string_view path) {
  const Outcome<std::optional<JsonValue>> field = read_field(document, path);
  if (!field) return field.error();
  return field->has_value();
}

Outcome<std::string> field_number(std::string_view document, std::string_view path) {
  const Outcome<std::optional<JsonValue>> field = read_field(document, path, true);
  if (!field) return field.error();
  return field->has_value() ? number_text_of(**field) : "0";
}

Outcome<bool> field_equals(std::string_view document, std::string_view path,
                           std::string_view scalar) {
  const Result<JsonValue> wanted = parse_json_value(scalar);
  if (!wanted || wanted->is_object() || wanted->text.starts_with('['))
    return Failure{FailureCode::invalid_argument,
                   "a field can be compared with a string, a number, a boolean or null"};
  const Outcome<std::optional<JsonValue>> field = read_field(document, path);
  if (!field) return field.error();
  return field->has_value() && scalars_equal(**field, *wanted);
}

}  // namespace ouro::strong
