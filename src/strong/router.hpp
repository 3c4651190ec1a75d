// Delivers opaque requests to the leaders of shards.
#pragma once

#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <functional>
#include <string>

namespace ouro::strong {

struct ShardAddress {
  std::string bucket{};
  cluster::Era first_era = 0;  ///< cluster::StrongBucket::first_era.
  unsigned shard = 0;
};

/// One per data loop, for use on that loop only.
class Router {
 public:
  virtual ~Router() = default;

  /// Finds the shard's leader and returns its machine's response. The request is sent again only
  /// while it is certain that no machine has acted on it.
  ///
  /// Errors after which it is certainly not applied: unreachable (no leader until the deadline, the
  /// bucket is being dropped, or this node shuts down), busy (a queue is full), not_found (the
  /// bucket was dropped), invalid_argument (too large). After connection_lost and timeout the
  /// outcome is unknown. The machine's own errors are passed through.
  ///
  /// While no leader is found, at least `search_pause` passes between two rounds of attempts, as
  /// far as the deadline allows. `may_send` is called before each attempt; false ends the search
  /// with unreachable.
  virtual Task<Result<SharedBytes>> call(ShardAddress to, SharedBytes request, Instant deadline,
                                         Duration search_pause, std::function<bool()> may_send) = 0;
};

}  // namespace ouro::strong
