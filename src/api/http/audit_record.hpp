// One line of the audit log. docs/operating/access-control.md describes its fields.
#pragma once

#include "api/http/caller.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::security {
class AccessControl;
struct VerifiedJwt;
}  // namespace ouro::security

namespace ouro::api {

/// The request that a record is about.
struct AuditedRequest {
  const Caller& caller;
  const HttpHead& head;
  std::string_view request_id;
};

/// What is empty or zero is left out.
struct AuditRecord {
  enum class Event : std::uint8_t { change, denial, data };

  Event event = Event::denial;
  std::string_view outcome{};
  unsigned status = 0;
  Verbs verbs{};
  std::string_view bucket{};
  /// These four are hashed unless the node is configured to record key names.
  std::optional<std::string_view> key{};
  std::optional<std::string_view> prefix{};
  std::string_view start{};
  std::string_view end{};
  std::string_view lease{};  ///< Its id.
  std::string_view name{};   ///< Of the user, role or token.
  std::string_view detail{};
  const security::VerifiedJwt* rejected_jwt = nullptr;  ///< It is genuine, but gave no access.
};

/// Queues the record; never waits. `request` is null for what the node does by itself.
void write_audit(security::AccessControl& control, WallTime now, const AuditedRequest* request,
                 const AuditRecord& record);

}  // namespace ouro::api
