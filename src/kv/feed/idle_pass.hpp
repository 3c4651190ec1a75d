// Advances the watches of all idle buckets on one event loop with one read.
//
// Buckets share the clocks of their arcs, so the position of an idle watch must move past the
// writes to other buckets before the dot log forgets them. The pass reads those writes once for all
// followers. A follower reads an arc by itself only if the pass finds a key of its bucket there, or
// cannot rule that out.
#pragma once

#include "kv/feed/feed_context.hpp"

namespace ouro::kv {

/// Starts a pass unless one runs or ended less than a second ago. It reads only arcs that changed.
void start_idle_pass(FeedContext& context);

}  // namespace ouro::kv
