#include "api/monitoring/documents/encryption_json.hpp"

#include "api/http/json_parts.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::api {

bool is_fully_encrypted(const EncryptionStatus& status) {
  const auto is_plain = [](const KeyUsage& key) { return key.id == "plain" && key.bytes > 0; };
  const bool scanned = !status.keys.empty();
  return scanned && !status.active_key.empty() && std::ranges::none_of(status.keys, is_plain);
}

std::string encryption_json(const EncryptionStatus& status) {
  constexpr std::array states{"idle", "running", "done", "failed"};
  Json keys = Json::array();
  std::uint64_t outdated_files = 0, outdated_bytes = 0;
  for (const KeyUsage& key : status.keys) {
    keys.push_back(Json{{"id", key.id},
                        {"active", key.active},
                        {"available", key.available},
                        {"files", key.files},
                        {"bytes", key.bytes}});
    if (key.active) continue;
    outdated_files += key.files;
    outdated_bytes += key.bytes;
  }
  const bool enabled = !status.active_key.empty();
  return dump_json(Json{{"enabled", enabled},
                        {"active_key", enabled ? Json(status.active_key) : Json()},
                        {"keys", std::move(keys)},
                        {"outdated_files", outdated_files},
                        {"outdated_bytes", outdated_bytes},
                        {"key_error", status.key_error},
                        {"scan_error", status.scan_error},
                        {"rewrite", states.at(static_cast<std::size_t>(status.rewrite))},
                        {"rewrite_error", status.rewrite_error}});
}

std::string stale_encryption_json(const EncryptionStatus& status) {
  Json document = Json::parse(encryption_json(status));
  for (const char* const scanned : {"keys", "outdated_files", "outdated_bytes"})
    document.erase(scanned);
  document["stale"] = true;
  document["error"] = "its disk is too busy to list its files in time";
  return dump_json(document);
}

}  // namespace ouro::api
