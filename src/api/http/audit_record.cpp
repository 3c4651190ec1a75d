#include "api/http/audit_record.hpp"

#include "api/http/control_escapes.hpp"
#include "api/http/json_text.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/route.hpp"
#include "base/text.hpp"
#include "cluster/state/access_rules.hpp"
#include "runtime/time_text.hpp"
#include "security/access_control.hpp"
#include "security/authenticator.hpp"
#include "security/token.hpp"

#include <algorithm>
#include <array>
#include <vector>

namespace ouro::api {
namespace {

/// Bounds what a client can put into one field.
constexpr std::size_t audit_text_max = 1024;
constexpr std::size_t audit_hash_bytes = 16;

void put_audit_text(std::string& line, std::string_view name, std::string_view text) {
  if (text.empty()) return;
  put_json_name(line, name);
  put_json_text(line, text.substr(0, audit_text_max));
}

void put_audit_key(std::string& line, const std::string& name, std::string_view key, bool plain) {
  if (plain || key.empty()) return put_json_bytes(line, name, key.substr(0, kv::key_size_max));
  const std::string digest = security::secure_digest(key).substr(0, audit_hash_bytes);
  put_audit_text(line, name + "_sha256", to_hex(digest));
}

void put_audit_jwt(std::string& line, const security::VerifiedJwt* jwt) {
  if (jwt == nullptr) return;
  put_audit_text(line, "jwt_issuer", jwt->issuer);
  put_audit_text(line, "jwt_subject", jwt->subject);
  if (jwt->name != jwt->subject) put_audit_text(line, "jwt_name", jwt->name);
}

/// The TLS layer bounds their size.
void put_audit_sans(std::string& line, const std::vector<std::string>& sans) {
  if (sans.empty()) return;
  put_json_name(line, "certificate_sans");
  for (const std::string& san : sans) {
    line += &san == &sans.front() ? '[' : ',';
    put_json_text(line, san);
  }
  line += ']';
}

/// Keeps the end of a long list: proxies append to it, and a client chooses how it begins.
void put_audit_hops(std::string& line, std::string_view name, std::string_view hops) {
  constexpr std::size_t hops_max = 256;
  put_audit_text(line, name, hops.substr(hops.size() - std::min(hops.size(), hops_max)));
}

void put_audit_request(std::string& line, const AuditedRequest& request) {
  constexpr std::size_t method_max = 16;
  const HttpHead& head = request.head;
  if (const security::Principal* const principal = request.caller.principal()) {
    put_audit_text(line, "token_id", principal->token_id);
    put_audit_jwt(line, principal->jwt.get());
  }
  if (head.peer != nullptr) {
    put_audit_text(line, "source", head.peer->address);
    put_audit_text(line, "certificate", head.peer->certificate_name);
    put_audit_text(line, "certificate_key", head.peer->certificate_key);
    put_audit_sans(line, head.peer->certificate_sans);
  }
  put_audit_hops(line, "forwarded_for", joined_field(head, "X-Forwarded-For"));
  put_audit_hops(line, "forwarded", joined_field(head, "Forwarded"));
  put_audit_text(line, "request_id", request.request_id);
  put_audit_text(line, "method", head.method_name.substr(0, method_max));
  // The pattern and not the target, which may hold key names.
  if (const Route* const route = request.caller.route()) put_audit_text(line, "route", route->path);
}

security::AuditLog& log_for(security::AuditTrail& trail, AuditRecord::Event event, bool anonymous) {
  if (event == AuditRecord::Event::change) return trail.changes;
  if (event == AuditRecord::Event::data) return trail.access;
  return anonymous ? trail.anonymous : trail.denied;
}

}  // namespace

void write_audit(security::AccessControl& control, WallTime now, const AuditedRequest* request,
                 const AuditRecord& record) {
  constexpr std::array<std::string_view, 3> events{"change", "denial", "data"};
  std::string line = R"({"time":")" + rfc3339(now) + '"';
  put_audit_text(line, "node", control.node_name());
  put_audit_text(line, "event", events.at(static_cast<std::size_t>(record.event)));
  const std::string_view user = request != nullptr ? request->caller.user() : std::string_view();
  if (user.empty()) line += R"(,"user":null)";
  put_audit_text(line, "user", user);
  if (user.empty()) put_audit_jwt(line, record.rejected_jwt);
  if (request != nullptr)
    put_audit_request(line, *request);
  else
    put_audit_text(line, "source", "node");
  put_audit_text(line, "verb", cluster::verbs_text(record.verbs));
  put_audit_text(line, "bucket", record.bucket);
  const bool plain = control.settings()->audit_key_names;
  if (record.key) put_audit_key(line, "key", *record.key, plain);
  if (record.prefix) put_audit_key(line, "prefix", *record.prefix, plain);
  if (!record.start.empty()) put_audit_key(line, "start", record.start, plain);
  if (!record.end.empty()) put_audit_key(line, "end", record.end, plain);
  put_audit_text(line, "lease", record.lease);
  put_audit_text(line, "name", record.name);
  put_audit_text(line, "outcome", record.outcome);
  if (record.status != 0) line.append(R"(,"status":)").append(std::to_string(record.status));
  put_audit_text(line, "detail", record.detail);
  // JSON permits C1 controls in strings, and has the same escapes for them.
  line = escape_controls(line) + "}\n";
  log_for(control.audit, record.event, user.empty()).append(line, now);
}

}  // namespace ouro::api
