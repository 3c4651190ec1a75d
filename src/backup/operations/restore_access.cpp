#include "backup/operations/restore_access.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>
#include <string_view>

namespace ouro::backup {
namespace {

/// Copying and printing a document recurse, so its depth is checked before it is parsed.
bool is_shallow_json(std::string_view text) {
  constexpr int depth_max = 16;
  int depth = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size() && depth <= depth_max; ++i) {
    const char c = text[i];
    if (quoted && c == '\\') ++i;
    if (c == '"') quoted = !quoted;
    if (!quoted && (c == '[' || c == '{')) ++depth;
    if (!quoted && (c == ']' || c == '}')) --depth;
  }
  return depth <= depth_max;
}

/// Null if the export has no user or role of this name.
const nlohmann::json* find_entry(const nlohmann::json& access, const char* kind,
                                 const std::string& name) {
  for (const nlohmann::json& entry : access.at(kind))
    if (entry.at("name").get<std::string>() == name) return &entry;
  return nullptr;
}

std::set<std::string> role_names(const nlohmann::json* user) {
  return user != nullptr ? user->at("roles").get<std::set<std::string>>() : std::set<std::string>();
}

bool keeps_auth(const nlohmann::json& saved, const nlohmann::json& current,
                const std::string& user) {
  const auto after_import = [&](const char* kind, const std::string& name) {
    const nlohmann::json* const entry = find_entry(saved, kind, name);
    return entry != nullptr ? entry : find_entry(current, kind, name);
  };
  for (const std::string& name : role_names(after_import("users", user))) {
    if (name == "admin") return true;  // the only built-in role with this permission
    const nlohmann::json* const role = after_import("roles", name);
    if (role == nullptr) continue;
    for (const nlohmann::json& grant : role->at("grants"))
      if (grant.at("verbs").get<std::set<std::string>>().contains("auth")) return true;
  }
  return false;
}

void erase_entries(nlohmann::json& entries, const std::set<std::string>& names) {
  std::erase_if(entries.get_ref<nlohmann::json::array_t&>(), [&names](const nlohmann::json& entry) {
    return names.contains(entry.at("name").get<std::string>());
  });
}

Error malformed_access() {
  return {ErrorCode::corruption, "the backup's users and roles do not decode"};
}

}  // namespace

Result<AccessImport> plan_access_import(const std::string& saved, const std::string& current,
                                        const std::string& user) try {
  if (user.empty()) return AccessImport{saved};
  if (!is_shallow_json(saved)) return malformed_access();
  nlohmann::json imported = nlohmann::json::parse(saved);
  const nlohmann::json existing = nlohmann::json::parse(current);
  if (keeps_auth(imported, existing, user)) return AccessImport{saved};
  erase_entries(imported.at("users"), {user});
  erase_entries(imported.at("roles"), role_names(find_entry(existing, "users", user)));
  return AccessImport{imported.dump(), true};
} catch (const nlohmann::json::exception&) {
  return malformed_access();
}

}  // namespace ouro::backup
