// Document paths, such as a.b[2], and projections onto them.
#pragma once

#include "dynamodb/value.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ouro::dynamodb {

/// The name of an attribute, or an index in a list.
using PathStep = std::variant<std::string, std::uint32_t>;
/// Begins with a name, and has at most value_nesting_max steps.
using Path = std::vector<PathStep>;

/// The top-level attribute.
inline const std::string& root_of(const Path& path) { return std::get<std::string>(path.front()); }

/// "[a, b, [2]]", for messages.
std::string describe(const Path& path);

/// Null if the item has nothing there.
const Value* resolve(const Item& item, const Path& path);
/// The value that contains the last step, of a path with several steps.
Value* resolve_parent(Item& item, const Path& path);

/// The reason, if one path contains another, or two treat one value as both a list and a map.
std::optional<std::string> find_collision(const std::vector<Path>& paths);

struct Projection {
  std::vector<Path> paths{};  ///< Sorted, and without collisions.
};

/// The parts of `item` at the paths. The selected elements of a list keep their order.
Item project(const Projection& projection, const Item& item);

}  // namespace ouro::dynamodb
