#include "cli/interchange/document_edit.hpp"

#include "cli/interchange/record.hpp"
#include "json/json_value.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

Result<JsonValue> parse_document_text(std::string_view text) {
  Result<JsonValue> value = parse_json_value(text);
  if (value && !value->is_object())
    return Error{ErrorCode::invalid_argument, "a document must be a JSON object"};
  return value;
}

// Here and below, the parser's limit on nesting bounds the recursion.
void append_indented(std::string& out, const JsonValue& value, std::size_t depth) {
  if (value.members.empty()) return append_json(out, value);
  const char* separator = "{\n";
  for (const JsonMember& member : value.members) {
    out.append(std::exchange(separator, ",\n")).append(2 * (depth + 1), ' ');
    append_json_string(out, member.name);
    out += ": ";
    append_indented(out, member.value, depth + 1);
  }
  out.append("\n").append(2 * depth, ' ').append("}");
}

const JsonValue* field_named(const JsonValue& object, const std::string& name) {
  const auto found = std::ranges::lower_bound(object.members, name, {}, &JsonMember::name);
  return found != object.members.end() && found->name == name ? &found->value : nullptr;
}

/// `after` is an object. `before` may be any value: a patch replaces one that is no object.
Result<JsonValue> object_difference(const JsonValue& before, const JsonValue& after,
                                    const std::string& path) {
  const JsonValue empty;
  JsonValue patch;
  for (const JsonMember& old_field : before.members)
    if (field_named(after, old_field.name) == nullptr)
      patch.members.push_back({old_field.name, {"null", {}}});
  for (const auto& [name, value] : after.members) {
    const JsonValue* const old = field_named(before, name);
    if (value.is_object()) {
      Result<JsonValue> inner =
          object_difference(old != nullptr ? *old : empty, value, path + name + ".");
      if (!inner) return inner;
      if (old == nullptr || !old->is_object() || !inner->members.empty())
        patch.members.push_back({name, *std::move(inner)});
    } else if (old == nullptr || old->text != value.text) {
      if (value.is_null())
        return Error{ErrorCode::unsupported, "field " + quoted_excerpt(path + name) +
                                                 " is null, which a patch cannot store"};
      patch.members.push_back({name, value});
    }
  }
  std::ranges::sort(patch.members, {}, &JsonMember::name);
  return patch;
}

}  // namespace

Result<std::string> indented_document(std::string_view document) {
  const Result<JsonValue> value = parse_document_text(document);
  if (!value) return value.error();
  std::string text;
  append_indented(text, *value, 0);
  return text + '\n';
}

Result<std::string> merge_patch_between(std::string_view before, std::string_view after) {
  const Result<JsonValue> old_value = parse_document_text(before);
  if (!old_value) return old_value.error();
  const Result<JsonValue> new_value = parse_document_text(after);
  if (!new_value) return new_value.error();
  const Result<JsonValue> patch = object_difference(*old_value, *new_value, "");
  if (!patch) return patch.error();
  std::string text;
  append_json(text, *patch);
  return text;
}

}  // namespace ouro::cli
