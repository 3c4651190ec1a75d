// Finds nodes that hold very unequal amounts of data, and the reason, for `ouro doctor`.
//
// Pure. The documents are those of /v1/overview and /v1/arcs.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

struct BalanceFinding {
  std::string what;
  std::string fix;
};

/// Whether there are several nodes, all respond, and no arcs are moving.
bool can_compare_nodes(const Json& overview);

/// Whether a node will soon have newer sizes.
bool is_measuring(const Json& arcs);

/// At most one for each region. Nodes without current sizes are left out.
std::vector<BalanceFinding> balance_findings(const Json& overview, const Json& arcs);

}  // namespace ouro::cli
