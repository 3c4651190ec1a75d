#include "dynamodb/parser/placeholders.hpp"

#include "dynamodb/parser/scanner.hpp"
#include "dynamodb/wire.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace ouro::dynamodb {
namespace {

std::string_view parameter_with(char sigil) {
  return sigil == '#' ? "ExpressionAttributeNames" : "ExpressionAttributeValues";
}

Result<Value> parse_substituted_name(Json json) {
  Result<std::string> text = json.string();
  if (!text) return text.error();
  if (const Status valid = check_attribute_name(*text); !valid) return valid.error();
  return Value(Type::string, std::move(*text));
}

}  // namespace

Status Placeholders::read(Json names, Json values) {
  if (Status status = read_parameter(names, '#'); !status) return status;
  return read_parameter(values, ':');
}

Status Placeholders::read_parameter(Json parameter, char sigil) {
  if (!parameter) return {};
  if (!parameter.is_object()) return parameter.mismatch("an object");
  const std::string_view title = parameter_with(sigil);
  if (parameter.empty()) return validation_error(fmt::format("{} must not be empty", title));
  for (const Json field : parameter) {
    std::string key = field.name();
    if (key.size() > placeholder_size_max)
      return validation_error(fmt::format(
          "{} contains invalid key: The expression attribute map contains a key that is too long; "
          "size of key: {}",
          title, key.size()));
    if (key.size() < 2 || key.front() != sigil ||
        !std::all_of(key.begin() + 1, key.end(), is_word_character))
      return validation_error(
          fmt::format("{} contains invalid key: Syntax error; key: \"{}\"", title, key));
    Result<Value> value = sigil == '#' ? parse_substituted_name(field) : parse_value(field);
    if (!value)
      return Error(value.error().type, fmt::format("{} contains invalid value: {} for key {}",
                                                   title, value.error().message, key));
    size_ += key.size() + size_of(*value);
    if (size_ > substitutions_size_max)
      return validation_error(
          "Combined size of ExpressionAttributeNames and ExpressionAttributeValues exceeds max "
          "size");
    entries_.emplace(std::move(key), Entry{std::move(*value)});
  }
  return {};
}

const std::string* Placeholders::use_name(std::string_view placeholder) {
  const Value* const value = use_value(placeholder);
  return value != nullptr ? &value->bytes : nullptr;
}

const Value* Placeholders::use_value(std::string_view placeholder) {
  const auto found = entries_.find(placeholder);
  if (found == entries_.end()) return nullptr;
  found->second.used = true;
  return &found->second.value;
}

Status Placeholders::check_all_used() const {
  for (const char sigil : {'#', ':'}) {
    std::string unused;
    for (const auto& [key, entry] : entries_)
      if (!entry.used && key.front() == sigil)
        unused.append(unused.empty() ? "" : ", ").append(key);
    if (!unused.empty())
      return validation_error(
          fmt::format("Value provided in {} unused in expressions: keys: {{{}}}",
                      parameter_with(sigil), excerpt(unused)));
  }
  return {};
}

}  // namespace ouro::dynamodb
