// Warnings about indexes, for `ouro index` and `ouro doctor`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <optional>
#include <string>

namespace ouro::cli {

struct IndexFinding {
  std::string what;
  std::string fix;
};

/// `index` is the status of an index of `bucket`. Nothing unless it has failed or has oversized
/// keys.
std::optional<IndexFinding> index_finding(const std::string& bucket, const Json& index);

}  // namespace ouro::cli
