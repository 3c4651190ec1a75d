#include "api/http/authorize.hpp"

#include "api/http/access_gate.hpp"
#include "api/usage/account.hpp"
#include "cluster/state/access_rules.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace ouro::api {
namespace {

using PermissionScope = Permission::Scope;

AuditedRequest audited(const Call& call) {
  return {call.caller, call.request.head, call.asked.request_id};
}

Verb only_verb(Verbs verbs) { return static_cast<Verb>(std::countr_zero(verbs.bits)); }

AuditRecord record_about(Verbs verbs, std::string_view bucket) {
  AuditRecord record;
  record.verbs = verbs;
  record.bucket = bucket.substr(0, kv::bucket_size_max);
  return record;
}

/// `where` completes "... is not granted".
Problem deny(const AuditedRequest& request, const AuditRecord& record, const std::string& where) {
  const std::string_view user = request.caller.user();
  std::string detail = user.empty() ? "an anonymous client" : "user " + std::string(user);
  if (record.verbs.empty())
    detail += " has no grant";
  else if (std::has_single_bit(record.verbs.bits))
    detail += " is not granted " + cluster::verbs_text(record.verbs);
  else
    detail += " is granted none of " + cluster::verbs_text(record.verbs);
  detail += where + "; see ouro auth can";
  Problem problem(403, "forbidden", std::move(detail));
  request.caller.gate()->record_refusal(request, problem, record);
  return problem;
}

std::string in_bucket(std::string_view part, std::string_view bucket) {
  if (bucket == cluster::all_buckets) return " on all buckets";
  return " on " + std::string(part) + "bucket " +
         std::string(bucket.substr(0, kv::bucket_size_max));
}

void audit_data(const Call& call, AuditRecord record) {
  if (!audits_data(call) || !cluster::key_verbs.has_all(record.verbs)) return;
  AccessGate& gate = *call.caller.gate();
  const bool wanted =
      std::ranges::any_of(gate.control().settings()->audit_buckets, [&](const std::string& name) {
        return name == record.bucket || name == cluster::all_buckets;
      });
  if (!wanted) return;
  record.event = AuditRecord::Event::data;
  record.outcome = "allowed";
  const AuditedRequest request = audited(call);
  write_audit(gate.control(), gate.clock().wall(), &request, record);
}

/// With a prefix, bucket_admin covers nothing but tables.
bool may_some_keys(const Caller& caller, Verbs verbs, std::string_view bucket) {
  if (verbs.has_any(Verb::bucket_admin) && caller.may_bucket(Verb::bucket_admin, bucket))
    return true;
  verbs.bits &= cluster::key_verbs.bits;
  return caller.may_in(verbs, bucket);
}

bool passes(const Caller& caller, const Permission& permission, const kv::KeyName& name) {
  switch (permission.scope) {
    case PermissionScope::anyone:
    case PermissionScope::browser_entry:
    case PermissionScope::signed_in:
      return true;
    case PermissionScope::any_grant:
      return caller.may(cluster::all_verbs());
    case PermissionScope::cluster:
      return caller.may(permission.verbs);
    case PermissionScope::bucket_member:
      return caller.may(permission.verbs) || caller.may_in(cluster::all_verbs(), name.bucket);
    case PermissionScope::bucket:
      return caller.may_bucket(only_verb(permission.verbs),
                               name.bucket.empty() ? cluster::all_buckets : name.bucket);
    case PermissionScope::key:
      return caller.may(only_verb(permission.verbs), name.bucket, name.key);
    case PermissionScope::checked_by_handler:
      return name.bucket.empty() ? caller.may(permission.verbs)
                                 : may_some_keys(caller, permission.verbs, name.bucket);
  }
  return false;
}

std::optional<Problem> check_recorded_key(const Call& call, std::string_view bucket,
                                          std::string_view key, AuditRecord record) {
  record.key = key;
  if (!call.caller.may(only_verb(record.verbs), bucket, key))
    return deny(audited(call), record, in_bucket("this key of ", bucket));
  audit_data(call, record);
  return std::nullopt;
}

}  // namespace

std::optional<Problem> check_key(const Call& call, Verb verb, std::string_view bucket,
                                 std::string_view key) {
  return check_recorded_key(call, bucket, key, record_about(verb, bucket));
}

std::optional<Problem> check_write(const Call& call, std::string_view key, std::string_view lease) {
  AuditRecord record = record_about(Verb::write, call.name.bucket);
  record.lease = lease;
  return check_recorded_key(call, call.name.bucket, key, record);
}

std::optional<Problem> check_range(const Call& call, Verb verb, std::string_view bucket,
                                   std::string_view prefix, std::string_view start,
                                   std::string_view end) {
  const security::Principal* const principal = call.caller.principal();
  AuditRecord record = record_about(verb, bucket);
  if (!prefix.empty() || (start.empty() && end.empty())) record.prefix = prefix;
  record.start = start;
  record.end = end;
  if (principal != nullptr && !principal->grants->allows_range(verb, bucket, {prefix, start, end}))
    return deny(audited(call), record,
                in_bucket("all requested keys of ", bucket) + ": narrow them with a prefix");
  audit_data(call, record);
  return std::nullopt;
}

std::optional<Problem> check_bucket(const Call& call, Verb verb, std::string_view bucket) {
  const AuditRecord record = record_about(verb, bucket);
  if (!call.caller.may_bucket(verb, bucket))
    return deny(audited(call), record, in_bucket("the whole ", bucket));
  audit_data(call, record);
  return std::nullopt;
}

std::optional<Problem> check_cluster(const Call& call, Verbs verbs) {
  if (call.caller.may(verbs)) return std::nullopt;
  return deny(audited(call), record_about(verbs, {}), {});
}

void audit_key(const Call& call, Verb verb, std::string_view key) {
  AuditRecord record = record_about(verb, call.name.bucket);
  record.key = key;
  audit_data(call, record);
}

void audit_lease(const Call& call, std::string_view id) {
  AuditRecord record = record_about(Verb::lock, call.name.bucket);
  record.lease = id;
  audit_data(call, record);
}

bool audits_data(const Call& call) {
  return call.caller.gate() != nullptr && call.caller.gate()->control().audits_data();
}

void charge_operations(const Call& call, std::size_t count) {
  const security::Principal* const principal = call.caller.principal();
  if (principal != nullptr && principal->limiter != nullptr && count > 1)
    principal->limiter->charge(call.caller.gate()->clock().now(), count - 1);
}

std::string origin_of(const Call& call) {
  const std::string_view user = call.caller.user();
  return (user.empty() ? "operator" : "user " + std::string(user)) + ", request " +
         call.asked.request_id;
}

bool needs_name(const Permission& permission) {
  return permission.scope >= PermissionScope::bucket_member;
}

bool route_allows(const Caller& caller, const kv::KeyName& name) {
  return caller.principal() == nullptr || passes(caller, caller.route()->permission, name);
}

Problem deny_route(const AuditedRequest& request, const kv::KeyName& name) {
  const Permission& permission = request.caller.route()->permission;
  const bool any_verb = permission.scope == PermissionScope::bucket_member;
  AuditRecord record = record_about(any_verb ? Verbs() : permission.verbs, name.bucket);
  if (permission.scope == PermissionScope::key) {
    record.key = name.key;
    return deny(request, record, in_bucket("this key of ", name.bucket));
  }
  if (permission.scope == PermissionScope::bucket)
    return deny(request, record,
                in_bucket("the whole ", name.bucket.empty() ? cluster::all_buckets : name.bucket));
  return deny(request, record, name.bucket.empty() ? "" : in_bucket("", name.bucket));
}

void audit_route_access(const Call& call) {
  if (!audits_data(call)) return;
  const Permission& permission = call.caller.route()->permission;
  if (permission.scope != PermissionScope::key) return;
  AuditRecord record = record_about(permission.verbs, call.name.bucket);
  record.key = call.name.key;
  if (permission.verbs == Verbs(Verb::write)) record.lease = call.request.head.field("Ouro-Lease");
  audit_data(call, record);
}

}  // namespace ouro::api
