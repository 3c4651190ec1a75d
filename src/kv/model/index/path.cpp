#include "kv/model/index/path.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

// NOLINTBEGIN(misc-no-recursion): the depth is limited to json_nesting_max.
struct ValueCollector {
  const JsonTree& tree;
  Subscripts subscripts;
  PathValues& found;

  /// `expanded`: the node is one of all elements of an array, so no subscript applies to it.
  void visit(JsonTree::Node node, std::span<const std::string> path, bool expanded) {
    found.exists = found.exists || path.empty();
    if (tree.is_array(node)) {
      std::optional<std::uint32_t> subscript;
      if (subscripts == Subscripts::followed && !expanded && !path.empty())
        subscript = subscript_of(path.front());
      std::uint32_t offset = 0;
      tree.for_each_child(node, [&](JsonTree::Node each) {
        // A member with that name takes precedence, so each node is visited at most once.
        const bool selected =
            subscript == offset++ && !(tree.is_object(each) && tree.member(each, path.front()));
        visit(each, path.subspan(selected ? 1 : 0), !selected);
      });
    } else if (!tree.is_object(node)) {
      if (path.empty()) found.scalars.push_back(tree.text(node));
    } else if (path.empty()) {
      found.objects.push_back(node);
    } else if (const std::optional<JsonTree::Node> member = tree.member(node, path.front())) {
      visit(*member, path.subspan(1), false);
    }
  }
};

/// Appends the wanted members of `object`, without braces. All `paths` lead to it with their first
/// `depth` names, and are longer than that.
void project_members(const JsonTree& tree, JsonTree::Node object, std::span<const JsonPath> paths,
                     std::size_t depth, std::string& out) {
  const std::size_t begin = out.size();
  std::string buffer;
  tree.for_each_child(object, [&](JsonTree::Node member) {
    const auto name_of = [depth](const JsonPath& path) { return std::string_view(path[depth]); };
    const std::span<const JsonPath> below = std::ranges::equal_range(
        paths, json_characters(tree.quoted_name(member), buffer), {}, name_of);
    if (below.empty()) return;
    const bool whole = below.front().size() == depth + 1 || tree.is_array(member);
    if (!whole && !tree.is_object(member)) return;
    const std::size_t before = out.size();
    out.append(before == begin ? "" : ",").append(tree.quoted_name(member)).append(":");
    if (whole) {
      out += tree.text(member);
      return;
    }
    out += '{';
    const std::size_t inside = out.size();
    project_members(tree, member, below, depth + 1, out);
    if (out.size() == inside)
      out.resize(before);
    else
      out += '}';
  });
}
// NOLINTEND(misc-no-recursion)

}  // namespace

JsonPath split_path(std::string_view dotted) {
  JsonPath path(1);
  for (std::size_t at = 0; at < dotted.size(); ++at) {
    if (dotted[at] == '.')
      path.emplace_back();
    else if (dotted[at] != '\\' || ++at < dotted.size())
      path.back() += dotted[at];
  }
  return path;
}

Result<JsonPath> parse_path(std::string_view dotted) {
  JsonPath path = split_path(dotted);
  bool valid = std::ranges::count(path, std::string()) == 0;
  for (std::size_t at = 0; valid && at < dotted.size(); ++at)
    if (dotted[at] == '\\')
      valid =
          ++at < dotted.size() && (dotted[at] == '.' || dotted[at] == '\\' || dotted[at] == '-');
  if (valid) return path;
  return Error{ErrorCode::invalid_argument,
               "\"" + std::string(dotted) +
                   "\" is not a path: join names with dots, as in address.city, and put a "
                   "backslash only before a dot, a minus or a backslash in a name"};
}

std::string join_path(const JsonPath& path) {
  std::string dotted;
  for (const std::string& name : path) {
    if (!dotted.empty()) dotted += '.';
    for (const char c : name) dotted.append(c == '.' || c == '\\' ? "\\" : "").push_back(c);
  }
  return dotted;
}

std::size_t shared_names(std::span<const std::string> a, std::span<const std::string> b) {
  return static_cast<std::size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

std::optional<std::uint32_t> subscript_of(std::string_view name) {
  if (name.size() > 1 && name.front() == '0') return std::nullopt;
  return parse_integer<std::uint32_t>(name);
}

PathValues values_at(const JsonTree& document, JsonTree::Node from,
                     std::span<const std::string> path, Subscripts subscripts) {
  PathValues found;
  ValueCollector{document, subscripts, found}.visit(from, path, false);
  return found;
}

JsonScalars scalars_at(const JsonTree& document, std::span<const std::string> path,
                       JsonTree::Node from, Subscripts subscripts) {
  PathValues found = values_at(document, from, path, subscripts);
  if (found.scalars.empty()) found.scalars.emplace_back("null");
  return std::move(found.scalars);
}

std::string project(const JsonTree& document, std::span<const JsonPath> paths) {
  std::string out = "{";
  project_members(document, JsonTree::root, paths, 0, out);
  out += '}';
  return out;
}

}  // namespace ouro::kv
