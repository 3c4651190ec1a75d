// Parses JSON request bodies within limits, so the work and memory that a body costs are
// proportional to its size. Route::body_max limits the size itself.
#pragma once

#include "api/http/problem.hpp"
#include "json/json_tree.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

constexpr std::size_t json_values_max = 10'000;

struct JsonLimits {
  std::size_t values = json_values_max;
  /// Of the problem for too many values.
  unsigned status = 400;
  const char* code = "bad_body";
};

/// Parses an object into `tree`, as JsonTree::parse_items() does if there is an `on_item`. That
/// must bound how many items it keeps. Problems: bad_body, and the one that `limits` names.
std::optional<Problem> parse_json_body(JsonTree& tree, std::string_view body,
                                       const JsonLimits& limits,
                                       const JsonTree::ItemHandler& on_item = nullptr);

/// The beginning of a client's text in quotes, for a message.
std::string quoted_start(std::string_view text);

/// What a field asks for in other APIs, and must not be ignored by a route that cannot do it.
enum class RequestedMode : std::uint8_t { none, atomic, dry_run };

/// By the field's name, ignoring case, "_" and "-". None if its `value`, as JSON or as the text of
/// a string, is null, false, zero or empty.
RequestedMode requested_mode(std::string_view name, std::string_view value);

/// For a route that ignores its body. Problem bad_body if that asks for a dry run.
std::optional<Problem> problem_with_dry_run(std::string_view body);

/// Problem bad_body for a merge patch with an update operator of MongoDB, such as "$set", at its
/// top level.
std::optional<Problem> problem_with_operator(std::string_view patch);

/// Warns of a merge patch with a dotted name at its top level, which may be meant as a path.
std::optional<std::string> patch_warning(std::string_view patch);

}  // namespace ouro::api
