#include "api/access/access_audit.hpp"

#include "api/http/access_gate.hpp"
#include "api/http/audit_record.hpp"
#include "cluster/apply/access_text.hpp"

namespace ouro::api {

std::vector<AccessEntry> stored_entries(const cluster::ChangeAccess& change) {
  std::vector<AccessEntry> entries;
  for (const auto& [name, role] : change.roles)
    if (role) entries.push_back({name, cluster::role_text(name, *role)});
  for (const auto& [name, user] : change.users)
    if (user) entries.push_back({name, cluster::user_text(name, *user)});
  for (const auto& [key, revocation] : change.revocations)
    if (revocation) entries.push_back({key, "certificate key " + key + " is revoked"});
  return entries;
}

void audit_entries(const Call& call, const std::vector<AccessEntry>& entries,
                   const Problem* problem) {
  AccessGate* const gate = call.caller.gate();
  if (gate == nullptr || (problem != nullptr && !problem->indeterminate)) return;
  const bool named_in_path = entries.size() == 1 && !call.name.key.empty();
  if (named_in_path) {
    if (problem != nullptr) call.caller.describe_change(entries.front().detail);
    return;
  }
  const AuditedRequest request{call.caller, call.request.head, call.asked.request_id};
  const WallTime now = gate->clock().wall();
  for (const AccessEntry& entry : entries) {
    AuditRecord record{AuditRecord::Event::change, problem == nullptr ? "ok" : "unknown"};
    record.verbs = Verb::auth;
    record.name = entry.name;
    record.detail = entry.detail;
    write_audit(gate->control(), now, &request, record);
  }
}

}  // namespace ouro::api
