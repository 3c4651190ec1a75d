// Dotted paths into JSON objects: the values that they lead to, and projections.
#pragma once

#include "base/result.hpp"
#include "json/json_tree.hpp"

#include <boost/container/small_vector.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The names of the members that lead to a value. Never empty.
using JsonPath = std::vector<std::string>;

/// Splits at dots. A backslash makes the next character part of the name.
JsonPath split_path(std::string_view dotted);
/// The same, but error invalid_argument if a name is empty, or a backslash precedes anything but a
/// dot, a minus or a backslash.
Result<JsonPath> parse_path(std::string_view dotted);

/// The inverse of split_path().
std::string join_path(const JsonPath& path);

/// The number of names with which both paths begin.
std::size_t shared_names(std::span<const std::string> a, std::span<const std::string> b);

/// Whether a name such as "0" also selects the element of an array at that offset.
enum class Subscripts : bool { ignored, followed };
/// Nothing unless the name is a number without leading zeros.
std::optional<std::uint32_t> subscript_of(std::string_view name);

using JsonScalars = boost::container::small_vector<std::string_view, 4>;

/// What a path leads to, with all arrays on the way and at its end expanded.
struct PathValues {
  JsonScalars scalars;  ///< Their texts.
  std::vector<JsonTree::Node> objects;
  bool exists = false;  ///< Also for an empty array.
};
PathValues values_at(const JsonTree& document, JsonTree::Node from,
                     std::span<const std::string> path,
                     Subscripts subscripts = Subscripts::followed);

/// The scalars of values_at(), or "null" if there are none: what a document is sorted and grouped
/// by.
JsonScalars scalars_at(const JsonTree& document, std::span<const std::string> path,
                       JsonTree::Node from = JsonTree::root,
                       Subscripts subscripts = Subscripts::followed);

/// An object with only the values at `paths`, which must be sorted. An array on the way is kept
/// whole.
std::string project(const JsonTree& document, std::span<const JsonPath> paths);

}  // namespace ouro::kv
