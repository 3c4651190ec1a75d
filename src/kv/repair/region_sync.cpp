#include "kv/repair/region_sync.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

Task<void> sync_member(Task<Status> syncing, const cluster::Node& node, Status& first) {
  const Status synced = co_await std::move(syncing);
  if (!synced && first)
    first = Error{synced.error().code, node.name + ": " + synced.error().message};
}

}  // namespace

Task<Status> sync_region(Hints& hints, Clock& clock, std::shared_ptr<const cluster::View> view,
                         cluster::RegionId region, SyncMode mode, Instant deadline) {
  Status first;
  std::vector<Task<void>> syncs;
  for (const cluster::Node& node : view->nodes())
    if (node.region == region && view->is_in_ring(node))
      syncs.push_back(sync_member(hints.sync(node.id, mode, deadline), node, first));
  co_await when_all(clock, std::move(syncs));
  co_return first;
}

}  // namespace ouro::kv
