// The permission that a route requires: the third column of the route table.
#pragma once

#include "cluster/state/access.hpp"

#include <cstdint>

namespace ouro::api {

using cluster::Verb;
using cluster::Verbs;

/// Has no default, so a route without a permission does not compile. Made by namespace allow.
struct Permission {
  enum class Scope : std::uint8_t {
    anyone,
    browser_entry,
    signed_in,
    any_grant,
    cluster,
    bucket_member,
    bucket,
    key,
    checked_by_handler,
  };

  constexpr Permission(Scope its_scope, Verbs its_verbs) : scope(its_scope), verbs(its_verbs) {}

  /// The route does not count towards the user's rate limit.
  constexpr Permission unmetered() const {
    Permission copy = *this;
    copy.metered = false;
    return copy;
  }
  /// The route is no administrative change, whatever its method and verb.
  constexpr Permission as_data_access() const {
    Permission copy = *this;
    copy.administers = false;
    return copy;
  }
  /// The route changes nothing, although its method is not GET. A read-only node serves it.
  constexpr Permission only_reading() const {
    Permission copy = *this;
    copy.only_reads = true;
    return copy;
  }

  Scope scope;
  Verbs verbs;  ///< One of them suffices.
  bool metered = true;
  bool administers = true;
  bool only_reads = false;
};

namespace allow {

/// Needs no credentials.
inline constexpr Permission anyone{Permission::Scope::anyone, Verbs()};
/// As signed_in; but a request that prefers HTML, and is redirected to the dashboard, needs none.
inline constexpr Permission browser_entry{Permission::Scope::browser_entry, Verbs()};
/// Any valid credentials.
inline constexpr Permission signed_in{Permission::Scope::signed_in, Verbs()};
/// A user with at least one grant.
inline constexpr Permission any_grant{Permission::Scope::any_grant, Verbs()};
/// Any grant on the bucket of the path, or the verb monitor or backup.
inline constexpr Permission bucket_member{Permission::Scope::bucket_member,
                                          {Verb::monitor, Verb::backup}};

/// One of these cluster-wide verbs.
constexpr Permission cluster(Verbs verbs) { return {Permission::Scope::cluster, verbs}; }
/// The verb on all keys of the path's bucket; on all buckets if the path names none.
constexpr Permission bucket(Verb verb) { return {Permission::Scope::bucket, verb}; }
/// The verb on the key of the path.
constexpr Permission key(Verb verb) { return {Permission::Scope::key, verb}; }
/// One of the verbs on some keys of the path's bucket, or of any bucket if the path names none. The
/// handler must check each key and range that it executes (api/http/authorize.hpp).
constexpr Permission checked_by_handler(Verbs verbs) {
  return {Permission::Scope::checked_by_handler, verbs};
}

}  // namespace allow
}  // namespace ouro::api
