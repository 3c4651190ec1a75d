// Warnings about indexes, for `ouro index` and `ouro doctor`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

struct IndexFinding {
  std::string what;
  std::string fix;
};

/// `index` is the status of an index of `bucket`. Empty unless it has failed, or has oversized
/// or unchecked keys.
std::vector<IndexFinding> index_findings(const std::string& bucket, const Json& index);

}  // namespace ouro::cli
