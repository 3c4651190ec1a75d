#include "strong/model/index/unchecked.hpp"

#include <algorithm>
#include <cstddef>

namespace ouro::strong {

std::string_view unchecked_reason(std::string_view value) {
  using namespace std::string_view_literals;
  // UTF-8, and both orders of UTF-16 and UTF-32, which pad ASCII characters with zeros.
  for (const std::string_view mark :
       {"\xef\xbb\xbf"sv, "\xff\xfe"sv, "\xfe\xff"sv, "\0\0\xfe\xff"sv}) {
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

}  // namespace ouro::strong
