// The metrics of access control and the audit log.
#include "api/monitoring/metrics/metrics_parts.hpp"
#include "security/access_control.hpp"

#include <string>

namespace ouro::api {

void write_access(Exposition& out, const Instruments& instruments) {
  if (instruments.access == nullptr) return;
  const security::AccessControl& control = *instruments.access;
  const security::AccessCounters& counters = control.counters;
  out.gauge("ouro_auth_mode", "Always 1; the label is the node's auth setting.");
  out.sample(1, {{"mode", std::string(security::mode_name(control.mode()))}});
  out.gauge("ouro_auth_grants_current",
            "0 while the node refuses credentials because its grants are loading or stale.");
  const Instant now = instruments.pulses.empty() ? Instant() : instruments.pulses.front()->load();
  const bool current = control.mode() == security::AuthMode::off ||
                       control.freshness(now) == security::Freshness::current;
  out.sample(current ? 1 : 0);
  out.gauge("ouro_auth_jwks_error", "1 while the node cannot load the keys of the JWT issuer.");
  out.sample(control.identity.current()->problems().empty() ? 0 : 1);
  out.gauge("ouro_auth_revision", "Epoch of the last applied change of users, roles or tokens.");
  out.sample(number(control.state()->access.revision));
  out.counter("ouro_auth_refusals", "Requests and operations refused by access control, by code.");
  out.sample(number(counters.unauthenticated.value()), {{"code", "unauthenticated"}});
  out.sample(number(counters.forbidden.value()), {{"code", "forbidden"}});
  out.sample(number(counters.rate_limited.value()), {{"code", "rate_limited"}});
  out.sample(number(counters.unavailable.value()), {{"code", "auth_unavailable"}});
  out.counter("ouro_auth_anonymous_requests",
              "Requests that were served without credentials in permissive mode.");
  out.sample(number(counters.anonymous.value()));
  out.counter("ouro_auth_interrupted", "Streams and waits that ended because access was lost.");
  out.sample(number(counters.interrupted.value()));
  out.counter("ouro_audit_records", "Audit records, by log and outcome.");
  for (const security::AuditLog* const log : control.audit.logs()) {
    const std::string& name = log->name();
    out.sample(number(log->written()), {{"log", name}, {"outcome", "written"}});
    out.sample(number(log->dropped()), {{"log", name}, {"outcome", "dropped"}});
  }
}

}  // namespace ouro::api
