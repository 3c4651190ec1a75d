#include "api/http/json_body.hpp"

#include <algorithm>
#include <array>

namespace ouro::api {

std::optional<Problem> parse_json_body(JsonTree& tree, std::string_view body,
                                       const JsonLimits& limits,
                                       const JsonTree::ItemHandler& on_item) {
  using Fault = JsonTree::Fault;
  const JsonOptions options{.values_max = limits.values, .lenient = true};
  if (on_item ? tree.parse_items(body, options, on_item) : tree.parse(body, options)) {
    if (tree.is_object(JsonTree::root)) return std::nullopt;
    return Problem(400, "bad_body", "the body must be a JSON object");
  }
  if (tree.fault() == Fault::nesting)
    return Problem(
        400, "bad_body",
        "the body is nested more than " + std::to_string(json_nesting_max) + " levels deep");
  if (tree.fault() == Fault::values || tree.fault() == Fault::item_values)
    return Problem(limits.status, limits.code,
                   std::string(tree.fault() == Fault::values ? "the body" : "an item of the body") +
                       " has more than " + std::to_string(limits.values) + " JSON values");
  return Problem(400, "bad_body",
                 "the body must be a JSON object, but has a syntax error at byte " +
                     std::to_string(tree.problem_offset() + 1));
}

std::string quoted_start(std::string_view text) {
  return std::string(1, '"').append(text.substr(0, 80)).append(1, '"');
}

RequestedMode requested_mode(std::string_view name, std::string_view value) {
  if (value.starts_with('"') && value.size() > 1) value = value.substr(1, value.size() - 2);
  if (value == "null" || value == "false" || value == "0" ||
      value.find_first_not_of("[]{} \t\r\n") == value.npos)
    return RequestedMode::none;
  std::string word;
  for (const char c : name)
    if (c != '_' && c != '-') word += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (word == "atomic" || word == "transaction" || word == "transactional" ||
      word == "allornothing")
    return RequestedMode::atomic;
  const bool is_dry = word == "dryrun" || word == "validateonly" || word == "simulate";
  return is_dry ? RequestedMode::dry_run : RequestedMode::none;
}

std::optional<Problem> problem_with_dry_run(std::string_view body) {
  JsonTree tree;
  if (parse_json_body(tree, body, {})) return std::nullopt;
  std::optional<Problem> problem;
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node member) {
    const std::string name = tree.name(member);
    if (requested_mode(name, tree.text(member)) == RequestedMode::dry_run)
      problem =
          Problem(400, "bad_body", quoted_start(name) + " is not supported, and nothing was done");
  });
  return problem;
}

std::optional<Problem> problem_with_operator(std::string_view patch) {
  // Not every name with a dollar sign: "$schema", "$ref" and "$oid" are common in documents.
  static constexpr auto operators = std::to_array<std::string_view>(
      {"$set", "$unset", "$inc", "$mul", "$min", "$max", "$push", "$pull", "$pullAll", "$pop",
       "$addToSet", "$rename", "$setOnInsert", "$currentDate", "$bit"});
  if (!patch.contains("\"$") && !patch.contains("\"\\u0024")) return std::nullopt;
  JsonTree tree;
  if (parse_json_body(tree, patch, {patch.size()})) return std::nullopt;  // validated when applied
  std::optional<Problem> problem;
  std::string buffer;
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node member) {
    const std::string_view name = tree.name(member, buffer);
    // Null removes a field of that name, which a PUT may have stored.
    if (!problem && tree.text(member) != "null" && std::ranges::contains(operators, name))
      problem = Problem(400, "bad_body",
                        quoted_start(name) +
                            R"( is an operator of MongoDB, so nothing was done: a merge patch )"
                            R"(sets a field with {"a":1}, and removes one with {"a":null})");
  });
  return problem;
}

std::optional<std::string> patch_warning(std::string_view patch) {
  if (!patch.contains('.')) return std::nullopt;
  JsonTree tree;
  if (parse_json_body(tree, patch, {})) return std::nullopt;  // validated when it is applied
  std::optional<std::string> warning;
  std::string buffer;
  tree.for_each_child(JsonTree::root, [&](JsonTree::Node member) {
    const std::string_view name = tree.name(member, buffer);
    if (!warning && name.contains('.'))
      warning = quoted_start(name) +
                R"( is taken literally as the name of a field: a merge patch has no paths, and )"
                R"(sets a nested field with {"a":{"b":1}})";
  });
  return warning;
}

}  // namespace ouro::api
