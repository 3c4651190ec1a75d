// Fetches the names of all buckets that have had keys, page by page.
#pragma once

#include "cli/commands/command_set.hpp"

#include <optional>
#include <set>
#include <string>

namespace ouro::cli {

struct UsedBucketNames {
  std::set<std::string> names;
  bool partial = false;  ///< The names of some node may be missing.
  /// The response or error that stopped the listing, for tell_failure().
  std::optional<Result<client::Answer>> failure;
};

UsedBucketNames fetch_used_buckets(client::Client& client, const Reach& reach);

}  // namespace ouro::cli
