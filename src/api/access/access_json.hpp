// The JSON documents of /v1/auth.
#pragma once

#include "api/http/caller.hpp"
#include "api/monitoring/documents/document.hpp"
#include "cluster/state/access.hpp"
#include "security/settings.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::security {
class AccessControl;
}

namespace ouro::api {

std::string role_json(std::string_view name, const cluster::Role& role);
std::string user_json(std::string_view name, const cluster::User& user);
/// `text` is the token itself, which only the response to its creation has.
std::string token_json(std::string_view id, const cluster::AccessToken& token,
                       std::string_view text = {});

/// With the built-in roles.
std::string roles_json(const cluster::AccessState& access);
std::string users_json(const cluster::AccessState& access);
/// An expired token is hidden until it is deleted.
bool is_expired(const cluster::AccessToken& token, WallTime now);
/// Those of `user`, or all if it is empty.
std::string tokens_json(const cluster::AccessState& access, std::string_view user, WallTime now);
std::string revocation_json(std::string_view key, const cluster::Revocation& revocation);
std::string revocations_json(const cluster::AccessState& access);
/// Stored roles, users and revoked keys: the body of POST /v1/auth/import.
std::string access_export_json(const cluster::AccessState& access);

/// Adds "pending" to the JSON object `document`.
std::string with_pending(std::string_view document, const std::vector<std::string>& nodes);

std::string whoami_json(const cluster::AccessState& access, security::AuthMode mode,
                        const Caller& caller);

/// May `user` apply `verb` to the key? An empty key stands for the whole bucket.
struct AccessQuestion {
  std::string user;
  Verb verb = Verb::read;
  std::string bucket;
  std::string key;
};
/// {"allowed","reason"}, and the role and grant that allow it. If the question is about `caller`,
/// the roles of its JWT count too.
std::string decision_json(const cluster::AccessState& access, const AccessQuestion& question,
                          const Caller& caller);

/// A node's entry in GET /v1/auth/status. `revision` is the one that it has applied and stored.
std::string access_status_json(const security::AccessControl& control, Epoch revision,
                               const Clock& clock);
/// The revision in such an entry; nothing if the node did not respond.
std::optional<Epoch> revision_in(const NodeDocument& document);

}  // namespace ouro::api
