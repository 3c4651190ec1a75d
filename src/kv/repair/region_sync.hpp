// The wait behind `ouro hints sync --region`.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/hints/hints.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <memory>

namespace ouro::kv {

/// Completes when every node of `region` that holds data durably has everything that any member had
/// for it at the time of the call. The errors are those of Hints::sync(), and name a node that is
/// behind. `clock` is that of the calling loop.
Task<Status> sync_region(Hints& hints, Clock& clock, std::shared_ptr<const cluster::View> view,
                         cluster::RegionId region, SyncMode mode, Instant deadline);

}  // namespace ouro::kv
