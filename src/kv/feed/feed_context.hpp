// What all watches of ordinary buckets on one event loop share.
#pragma once

#include "kv/feed/feed_source.hpp"
#include "kv/feed/pulse.hpp"
#include "kv/feed/value_reader.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/page_source.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <string>

namespace ouro::kv {

class BucketFollower;

/// Owned by the loop's WatchPath; for use on that loop only.
struct FeedContext {
  Clock& clock() const { return with.loop.clock(); }
  Instant now() const { return clock().now(); }

  Collaborators with;
  FeedSource& source;  ///< This node's own.
  PageSource& pages;   ///< This node's own.
  ValueReader values;
  Pulse pulse{with, source};
  /// Requests to the replicas. Far fewer than a peer connection carries, so writes find room.
  LoopSemaphore reads{128, 4096};
  /// Watches that read for themselves. Few, so that followers do not queue behind them.
  LoopSemaphore catch_ups{16, 256};
  std::size_t queued_bytes = 0;  ///< Of the events in subscriptions; each counts once.
  std::map<std::string, std::shared_ptr<BucketFollower>> followers{};  ///< By bucket.
  Instant next_idle_pass{};  ///< Instant::max() while one runs; see idle_pass.hpp.
};

}  // namespace ouro::kv
