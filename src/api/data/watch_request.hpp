// What does a request to follow a bucket ask for?
#pragma once

#include "api/http/problem.hpp"
#include "api/http/route.hpp"
#include "kv/feed/watcher.hpp"

namespace ouro::api {

struct WatchTerms {
  kv::Watch watch;
  bool long_poll = false;
  Duration timeout{};  ///< How long a long poll waits for the first change.
};

/// prefix, since, feed, values, old, marks and timeout of the query. Last-Event-ID wins over
/// `since`: a browser that reconnects repeats its first address, and says there how far it came.
Checked<WatchTerms> read_watch(const Call& call);

}  // namespace ouro::api
