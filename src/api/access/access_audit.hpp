// The audit records of the single roles, users and revoked keys in a change of access.
#pragma once

#include "api/http/route.hpp"
#include "cluster/state/access.hpp"

#include <string>
#include <vector>

namespace ouro::api {

struct AccessEntry {
  std::string name;
  std::string detail;
};

/// The roles, users and revoked keys that `change` stores.
std::vector<AccessEntry> stored_entries(const cluster::ChangeAccess& change);

/// Adds what the request's own record cannot say: each entry of an import, or the entry of a change
/// whose outcome is unknown. `problem` is null if the change was applied.
void audit_entries(const Call& call, const std::vector<AccessEntry>& entries,
                   const Problem* problem);

}  // namespace ouro::api
