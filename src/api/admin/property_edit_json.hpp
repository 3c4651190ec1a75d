// Decides what becomes of the properties that a PUT or a PATCH omits. Pure.
#pragma once

#include "api/admin/property_edit.hpp"
#include "api/http/json_reader.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// Adds the properties that the request keeps to its body. `present` is what a GET shows.
/// A PATCH keeps all. A PUT keeps all but those in `resettable`, which leaves out the
/// properties whose reset would discard data.
void keep_omitted(JsonReader& body, nlohmann::json present, EditMethod method,
                  std::span<const std::string_view> resettable);

/// The properties of a bucket that no longer apply after `patch`, or are derived from it.
std::vector<std::string> superseded_properties(const nlohmann::json& present, JsonReader& patch);

/// 0 is unlimited.
struct LimitChange {
  const char* name = "";
  std::uint64_t before = 0;
  std::uint64_t after = 0;
};

/// A warning for each limit that a PUT removes or raises without naming it.
std::vector<std::string> lifted_limits(JsonReader& body, EditMethod method,
                                       std::initializer_list<LimitChange> limits);

}  // namespace ouro::api
