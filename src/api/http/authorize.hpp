// Authorization of routes, keys and ranges.
//
// Each check returns nothing if the caller is allowed, and otherwise the problem forbidden (403),
// which it also counts and audits. A passed check of keys is audited if the bucket's data access
// is.
#pragma once

#include "api/http/access_watch.hpp"
#include "api/http/audit_record.hpp"
#include "api/http/route.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

std::optional<Problem> check_key(const Call& call, Verb verb, std::string_view bucket,
                                 std::string_view key);
/// A write in the path's bucket that attaches the key to `lease`, unless that is empty.
std::optional<Problem> check_write(const Call& call, std::string_view key, std::string_view lease);
/// The keys with `prefix`, from `start` on and before `end`; an empty `end` is no bound.
std::optional<Problem> check_range(const Call& call, Verb verb, std::string_view bucket,
                                   std::string_view prefix, std::string_view start = {},
                                   std::string_view end = {});
/// The whole bucket.
std::optional<Problem> check_bucket(const Call& call, Verb verb, std::string_view bucket);
/// One of these cluster-wide verbs.
std::optional<Problem> check_cluster(const Call& call, Verbs verbs);

// For access that the route's permission covers, if the bucket of the path is audited:

void audit_key(const Call& call, Verb verb, std::string_view key);
/// The grant, renewal or revocation of a lease. `id` is empty for a grant that failed.
void audit_lease(const Call& call, std::string_view id);

/// Whether any bucket is audited.
bool audits_data(const Call& call);

/// Counts a request of `count` operations as that many against the rate limit.
void charge_operations(const Call& call, std::size_t count);

/// Who asks, for the cluster's history: "user ann, request 7f3a".
std::string origin_of(const Call& call);

// For the Handler:

/// Whether route_allows() looks at the bucket or key of the path.
bool needs_name(const Permission& permission);
/// Whether the caller has the permission of its route. Silent.
bool route_allows(const Caller& caller, const kv::KeyName& name);
/// The problem for a caller that has not; counted and audited.
Problem deny_route(const AuditedRequest& request, const kv::KeyName& name);
/// Records the access to the key that the route's permission names, if the bucket is audited.
void audit_route_access(const Call& call);

}  // namespace ouro::api
