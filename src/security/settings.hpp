// A node's settings for access control and the audit log.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {

enum class AuthMode : std::uint8_t {
  off,         ///< Credentials are ignored and everything is allowed.
  permissive,  ///< Credentials are checked, but a request without any is still served.
  required,
};

constexpr std::string_view mode_name(AuthMode mode) {
  if (mode == AuthMode::off) return "off";
  return mode == AuthMode::permissive ? "permissive" : "required";
}

/// Writes complete lines of the audit log, or fails within a few seconds. Called on a lane.
using AuditStream = std::function<Status(std::string_view lines)>;

constexpr std::chrono::seconds default_max_staleness{300};

/// All but audit_directory and audit_stream may change while the node runs.
struct AccessSettings {
  AuthMode mode = AuthMode::off;
  /// Enrolled for the user admin unless it ever was before. Empty, or valid by check_admin_token().
  std::string admin_token{};
  /// How long the node trusts its grants without confirmation by the metadata leader; 0: for ever.
  /// Nothing: as AccessControl::max_staleness() says.
  std::optional<Duration> max_staleness{};
  std::string audit_directory{};  ///< Empty: "audit" in the node's directory.
  AuditStream audit_stream{};     ///< If set, it takes the place of the files.
  std::uint64_t audit_bytes_max = std::uint64_t{256} << 20;
  std::vector<std::string> audit_buckets{};  ///< Whose data access is recorded; "*": all.
  bool audit_key_names = false;              ///< Record key names instead of their hashes.
};

}  // namespace ouro::security
