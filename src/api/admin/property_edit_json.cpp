#include "api/admin/property_edit_json.hpp"

#include <fmt/format.h>

namespace ouro::api {

void keep_omitted(JsonReader& body, nlohmann::json present, EditMethod method,
                  std::span<const std::string_view> resettable) {
  if (method == EditMethod::patch)
    body.skip_nulls();
  else
    for (const std::string_view property : resettable) present.erase(std::string(property));
  body.inherit(present);
}

std::vector<std::string> superseded_properties(const nlohmann::json& present, JsonReader& patch) {
  std::vector<std::string> names;
  if (patch.is_text("conflict", "strong") || patch.is_text("type", "dynamodb"))
    names = {"r",    "w", "pr", "pw", "durability", "sloppy", "require_context", "siblings_max",
             "scope"};
  if (const nlohmann::json* const regions = patch.find("regions")) {
    const bool sets_regions = !regions->is_null() && !patch.is_text("regions", "");
    if (sets_regions || !present.value("regions", "").empty()) names.emplace_back("n");
  }
  return names;
}

std::vector<std::string> lifted_limits(JsonReader& body, EditMethod method,
                                       std::initializer_list<LimitChange> limits) {
  std::vector<std::string> warnings;
  if (method != EditMethod::put) return warnings;
  for (const auto& [limit, before, after] : limits)
    if (before != 0 && (after == 0 || after > before) && !body.has(limit))
      warnings.push_back(fmt::format(
          "this PUT omits {} and so changes it from {} to {}: to keep it, name it or use PATCH",
          limit, before, after == 0 ? "unlimited" : std::to_string(after)));
  return warnings;
}

}  // namespace ouro::api
