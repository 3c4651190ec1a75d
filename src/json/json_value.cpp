#include "json/json_value.hpp"

#include "base/check.hpp"
#include "json/json_tree.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro {
namespace {

// NOLINTBEGIN(misc-no-recursion): the depth is limited to json_nesting_max.
JsonValue copy_of_node(const JsonTree& tree, JsonTree::Node node) {
  JsonValue value;
  if (tree.is_object(node)) {
    tree.for_each_child(node, [&](JsonTree::Node member) {
      value.members.push_back({tree.name(member), copy_of_node(tree, member)});
    });
    std::ranges::sort(value.members, {}, &JsonMember::name);
  } else if (tree.is_array(node)) {
    value.text = "[";
    tree.for_each_child(node, [&](JsonTree::Node element) {
      if (value.text.size() > 1) value.text += ',';
      append_json(value.text, copy_of_node(tree, element));
    });
    value.text += ']';
  } else {
    value.text = tree.text(node);
  }
  return value;
}
// NOLINTEND(misc-no-recursion)

}  // namespace

Result<JsonValue> parse_json_value(std::string_view text) {
  JsonTree tree;
  if (!tree.parse(text)) return Error{ErrorCode::invalid_argument, tree.problem()};
  return copy_of_node(tree, JsonTree::root);
}

std::string json_string_of(const JsonValue& value) {
  std::optional<std::string> characters = parse_json_string(value.text);
  check(characters.has_value());
  return *std::move(characters);
}

// NOLINTNEXTLINE(misc-no-recursion): as deep as the parser allows.
void append_json(std::string& out, const JsonValue& value) {
  if (!value.is_object()) {
    out += value.text;
    return;
  }
  out += '{';
  for (const JsonMember& member : value.members) {
    if (&member != value.members.data()) out += ',';
    append_json_string(out, member.name);
    out += ':';
    append_json(out, member.value);
  }
  out += '}';
}

}  // namespace ouro
