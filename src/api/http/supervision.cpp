#include "api/http/supervision.hpp"

#include "api/http/access_gate.hpp"
#include "api/http/access_watch.hpp"
#include "cluster/state/access_rules.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

std::optional<AuditRecord::Event> audit_event_of(const Route& route, bool described) {
  // One route serves items and tables, and only changes of tables describe themselves.
  if (route.protocol == Protocol::dynamodb && described) return AuditRecord::Event::change;
  const Permission& permission = route.permission;
  const bool administrative = !cluster::key_verbs.has_any(permission.verbs);
  if (administrative && permission.administers && route.method != HttpMethod::get)
    return AuditRecord::Event::change;
  if (permission.verbs == Verbs(Verb::backup)) return AuditRecord::Event::data;
  return std::nullopt;
}

/// Credentials that are made while authentication is off still work once it is on.
bool is_recorded(const Caller& caller) {
  return caller.principal() != nullptr || caller.gate()->control().audits_data() ||
         caller.route()->permission.verbs == Verbs(Verb::auth);
}

std::string_view audit_outcome_of(const HttpResponse& response) {
  if (response.status < 400) return "ok";
  // A restore that fails may have written some of its keys, whatever its status.
  const bool indeterminate = response.body.view().contains(R"("indeterminate":true)");
  return indeterminate || response.status == 500 || response.status == 504 ? "unknown" : "failed";
}

}  // namespace

bool needs_supervision(const Caller& caller) {
  if (caller.gate() == nullptr) return false;
  const Permission::Scope scope = caller.route()->permission.scope;
  return scope != Permission::Scope::key && scope != Permission::Scope::anyone &&
         scope != Permission::Scope::browser_entry;
}

Task<HttpResponse> run_supervised(RouteRunner run, Call call) {
  const Caller caller = call.caller;
  const Route& route = *caller.route();
  AccessGate& gate = *caller.gate();
  const Asked asked = call.asked;
  const kv::KeyName name = call.name;
  const AuditedRequest request{caller, call.request.head, asked.request_id};
  std::string description;
  call.caller.describe_into(&description);
  HttpResponse response = co_await run(route, std::move(call));
  if (const auto event = audit_event_of(route, !description.empty());
      event && is_recorded(caller)) {
    AuditRecord record{*event, audit_outcome_of(response), response.status, route.permission.verbs,
                       name.bucket};
    // What is not a valid name may be a whole token, sent in the place of its id.
    if (name.bucket.empty() && cluster::check_access_name("user", name.key)) record.name = name.key;
    if (route.path.ends_with("{bucket}/{name}"))
      record.name = name.key;
    else if (!name.bucket.empty() && !name.key.empty())
      record.key = name.key;
    if (route.protocol == Protocol::dynamodb) record.verbs = Verb::bucket_admin;
    record.detail = description;
    write_audit(gate.control(), gate.clock().wall(), &request, record);
  }
  if (response.stream != nullptr) guard_stream(response, caller);
  if (route.method != HttpMethod::get || response.stream != nullptr) co_return response;
  const std::optional<Problem> lost = gate.recheck(caller);
  if (!lost) co_return response;
  gate.record_refusal(request, *lost);
  co_return problem_response(*lost, asked);
}

}  // namespace ouro::api
