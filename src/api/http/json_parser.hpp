// The parser for all JSON request bodies. It enforces limits while it reads, so the work and memory
// that a body costs are proportional to its size. Route::body_max limits the size itself.
#pragma once

#include "api/http/problem.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <optional>
#include <string_view>

namespace ouro::api {

/// Of nested objects and arrays.
constexpr std::size_t json_depth_max = 64;
constexpr std::size_t json_values_max = 10'000;

struct JsonLimits {
  /// Every string, number, literal, object and array is one value.
  std::size_t values = json_values_max;
  /// The limit applies to each item of the body's top-level arrays separately. The caller must then
  /// bound how many items it keeps.
  bool per_item = false;
  /// Of the problem for too many values.
  unsigned status = 400;
  const char* code = "bad_body";
  /// JsonReader keeps the text of numbers other than 64-bit integers, as binary values.
  bool exact_numbers = false;
};

using JsonEvents = nlohmann::json_sax<nlohmann::json>;

/// Reports the contents of `body` to `events`, until one of its functions returns false. Returns
/// the problem if the body is malformed or too deep (bad_body), or has too many values.
std::optional<Problem> parse_json(std::string_view body, const JsonLimits& limits,
                                  JsonEvents& events);

}  // namespace ouro::api
