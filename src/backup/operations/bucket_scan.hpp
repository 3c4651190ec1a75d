// Reads all records of one bucket on several threads, with one page in memory for each.
#pragma once

#include "backup/cluster.hpp"
#include "backup/environment.hpp"

#include <functional>
#include <string_view>

namespace ouro::backup {

struct BucketScan {
  BucketInfo bucket{};
  unsigned workers = 1;
  bool needs_all_holders = false;  ///< Otherwise a read quorum is enough.
};

/// Calls `visit` with the records of each page, concurrently. The pages are of one state only if
/// the bucket is locked.
Status scan_bucket(Cluster& cluster, Environment& environment, const BucketScan& scan,
                   const std::function<Status(std::string_view)>& visit);

}  // namespace ouro::backup
