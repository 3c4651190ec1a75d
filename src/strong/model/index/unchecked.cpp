#include "strong/model/index/unchecked.hpp"

#include "base/coding.hpp"
#include "base/sha256.hpp"

#include <algorithm>
#include <cstddef>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

std::string canonical_scalar(std::string_view text) {
  std::string buffer;
  if (!text.starts_with('"')) return std::string(text);
  return std::string("\"").append(json_characters(text, buffer));
}

/// Does not depend on white space, escapes or the order of names, which a rewrite may change.
// NOLINTNEXTLINE(misc-no-recursion): the depth is limited to json_nesting_max.
std::string canonical_form(const JsonTree& tree, JsonTree::Node node) {
  if (tree.is_scalar(node)) return canonical_scalar(tree.text(node));
  std::vector<std::string> children;
  for (JsonTree::Node child = node + 1; child < tree.after(node); child = tree.after(child)) {
    put_sized(children.emplace_back(), canonical_form(tree, child));
    if (tree.is_object(node)) put_sized(children.back(), tree.name(child));
  }
  if (tree.is_object(node)) std::ranges::sort(children);
  std::string form(1, tree.text(node).front());
  for (const std::string& child : children) form += child;
  return form;
}

}  // namespace

std::string_view unchecked_reason(std::string_view value) {
  using namespace std::string_view_literals;
  // UTF-8, and both orders of UTF-16 and UTF-32, which pad ASCII characters with zeros.
  for (const std::string_view mark : {utf8_mark, "\xff\xfe"sv, "\xfe\xff"sv, "\0\0\xfe\xff"sv}) {
    if (!value.starts_with(mark)) continue;
    const std::size_t first = value.find_first_not_of(" \t\r\n\0"sv, mark.size());
    if (first != std::string_view::npos && value[first] == '{')
      return "it begins with a byte order mark; send UTF-8 without one";
  }
  // Big-endian without a mark. The quote tells an object from a binary number that ends in 0x7b.
  if (value.starts_with("\0{\0"sv) || value.starts_with("\0\0\0{\0\0\0"sv)) {
    const std::size_t next = value.find_first_not_of(" \t\r\n\0"sv, value.find('{') + 1);
    if (next != std::string_view::npos && value[next] == '"' && value.ends_with("\0}"sv))
      return "it is UTF-16 or UTF-32; send UTF-8 without a byte order mark";
  }
  return {};
}

std::string_view unchecked_reason(const kv::TupleLayout& layout, const JsonTree& document) {
  const auto is_null = [](std::string_view scalar) { return scalar == "null"; };
  bool has_object = false, exempt = false;
  for (const kv::IndexedField& field : layout.fields) {
    const kv::PathValues values =
        kv::values_at(document, JsonTree::root, field.path, layout.subscripts);
    if (!values.objects.empty())
      has_object = true;
    else if (std::ranges::all_of(values.scalars, is_null))
      exempt = true;
  }
  if (!has_object || exempt) return {};
  return "an indexed field holds an object; store a string or a number there, or index a field "
         "inside the object";
}

std::string unchecked_digest(const kv::TupleLayout& layout, std::string_view value) {
  if (value.starts_with(utf8_mark)) value.remove_prefix(utf8_mark.size());
  JsonTree document;
  if (!document.parse_object(value)) return std::string(view_of(sha256(value)));
  std::string forms;
  for (const kv::IndexedField& field : layout.fields) {
    const kv::PathValues values =
        kv::values_at(document, JsonTree::root, field.path, layout.subscripts);
    put_varint(forms, values.scalars.size() + values.objects.size());
    for (const std::string_view scalar : values.scalars) put_sized(forms, canonical_scalar(scalar));
    for (const JsonTree::Node node : values.objects)
      put_sized(forms, canonical_form(document, node));
  }
  return std::string(view_of(sha256(forms)));
}

}  // namespace ouro::strong
