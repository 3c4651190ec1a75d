#include "dynamodb/path.hpp"

#include "base/check.hpp"
#include "dynamodb/json.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>
#include <utility>

namespace ouro::dynamodb {
namespace {

const Value* child_of(const Value& parent, const PathStep& step) {
  if (const auto* const attribute = std::get_if<std::string>(&step))
    return find(parent.attributes, *attribute);
  const std::uint32_t index = std::get<std::uint32_t>(step);
  return parent.type == Type::list && index < parent.elements.size() ? &parent.elements[index]
                                                                     : nullptr;
}

const Value* follow(const Item& item, const Path& path, std::size_t steps) {
  const Value* value = find(item, root_of(path));
  for (std::size_t at = 1; at < steps && value != nullptr; ++at) value = child_of(*value, path[at]);
  return value;
}

/// The place in `root` for the end of `path`. Its first `shared` steps lead along the parts that
/// were added last, and the others are added.
Value& add_branch(Value& root, const Path& path, std::size_t shared) {
  Value* at = &root;
  for (std::size_t step = 0; step < path.size(); ++step) {
    if (const auto* const attribute = std::get_if<std::string>(&path[step])) {
      at->type = Type::map;
      if (step >= shared) at->attributes.push_back({*attribute, {}});
      at = &at->attributes.back().value;
    } else {
      at->type = Type::list;
      if (step >= shared) at->elements.emplace_back();
      at = &at->elements.back();
    }
  }
  return *at;
}

std::size_t shared_steps(const Path& a, const Path& b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

}  // namespace

std::string describe(const Path& path) {
  std::string text = "[";
  for (const PathStep& step : path) {
    if (&step != path.data()) text += ", ";
    const auto* const attribute = std::get_if<std::string>(&step);
    text += attribute != nullptr ? excerpt(*attribute)
                                 : fmt::format("[{}]", std::get<std::uint32_t>(step));
  }
  return text + ']';
}

const Value* resolve(const Item& item, const Path& path) { return follow(item, path, path.size()); }

Value* resolve_parent(Item& item, const Path& path) {
  check(path.size() > 1);
  return const_cast<Value*>(follow(item, path, path.size() - 1));
}

std::optional<std::string> find_collision(const std::vector<Path>& paths) {
  if (paths.size() < 2) return std::nullopt;
  std::vector<std::size_t> order(paths.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, [&paths](std::size_t a, std::size_t b) { return paths[a] < paths[b]; });
  // If any two collide, then so do two neighbors.
  for (std::size_t at = 1; at < order.size(); ++at) {
    const Path& one = paths[std::min(order[at - 1], order[at])];
    const Path& two = paths[std::max(order[at - 1], order[at])];
    const std::size_t shared = shared_steps(one, two);
    const bool overlap = shared == one.size() || shared == two.size();
    if (overlap || one[shared].index() != two[shared].index())
      return fmt::format(
          "Two document paths {} with each other; must remove or rewrite one of these paths; path "
          "one: {}, path two: {}",
          overlap ? "overlap" : "conflict", describe(one), describe(two));
  }
  return std::nullopt;
}

Item project(const Projection& projection, const Item& item) {
  Value root;
  const Path* previous = nullptr;
  for (const Path& path : projection.paths) {
    const Value* const value = resolve(item, path);
    if (value == nullptr) continue;
    add_branch(root, path, previous != nullptr ? shared_steps(*previous, path) : 0) = *value;
    previous = &path;
  }
  return std::move(root.attributes);
}

}  // namespace ouro::dynamodb
