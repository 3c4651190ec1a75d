#include "cluster/state/indexes.hpp"

#include <algorithm>

namespace ouro::cluster {
namespace {

bool is_index_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  // Clients resolve "." and ".." in a URL.
  return !name.empty() && name.size() <= IndexLimits::name_bytes && name.front() != '.' &&
         std::ranges::all_of(name, is_allowed);
}

}  // namespace

const IndexDefinition* find_index(IndexDefinitions indexes, std::string_view name) {
  const auto at = std::ranges::find(indexes, name, &IndexDefinition::name);
  return at == indexes.end() ? nullptr : &*at;
}

Status check_index(const IndexDefinition& index) {
  const auto beyond = [](std::string_view what, std::size_t limit, std::string_view unit) {
    return Error{ErrorCode::invalid_argument,
                 std::string(what) + " " + std::to_string(limit) + " " + std::string(unit)};
  };
  if (!is_index_name(index.name))
    return beyond("an index name must have 1 to", IndexLimits::name_bytes,
                  "letters, digits, '.', '_' and '-', and must not begin with '.'");
  if (index.fields.empty() || index.fields.size() > IndexLimits::fields)
    return beyond("an index must have 1 to", IndexLimits::fields, "fields");
  for (const std::string& field : index.fields)
    if (field.empty() || field.size() > IndexLimits::field_bytes)
      return beyond("a field of an index must have 1 to", IndexLimits::field_bytes, "bytes");
  if (index.delimiter.size() > IndexLimits::delimiter_bytes)
    return beyond("the delimiter may have at most", IndexLimits::delimiter_bytes, "bytes");
  if (index.prefix.size() > IndexLimits::prefix_bytes)
    return beyond("the prefix may have at most", IndexLimits::prefix_bytes, "bytes");
  if (index.version < 2 && (index.unique || !index.prefix.empty()))
    return Error{ErrorCode::invalid_argument, "unique and prefix need an index of version 2"};
  if (index.ignore_case >> (index.version > 1 ? index.fields.size() : 0) != 0)
    return Error{ErrorCode::invalid_argument,
                 "ignore_case does not fit the index's fields or version"};
  return {};
}

std::string unknown_index_text(std::string_view bucket, std::string_view name,
                               IndexDefinitions indexes) {
  std::string text = "bucket " + std::string(bucket) + " has no index ";
  text.append(name.substr(0, IndexLimits::name_bytes));
  if (indexes.empty()) return text + ", nor any other: declare one with ouro index create";
  for (const IndexDefinition& index : indexes)
    text.append(&index == indexes.data() ? "; its indexes are: " : ", ").append(index.name);
  return text;
}

}  // namespace ouro::cluster
