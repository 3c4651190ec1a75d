#include "kv/repair/region_sync.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

Task<void> sync_member(Hints& hints, const cluster::Node& node, Instant deadline, Status& first) {
  const Status synced = co_await hints.sync(node.id, deadline);
  if (!synced && first)
    first = Error{synced.error().code, node.name + ": " + synced.error().message};
}

}  // namespace

Task<Status> sync_region(Hints& hints, Clock& clock, std::shared_ptr<const cluster::View> view,
                         cluster::RegionId region, Instant deadline) {
  Status first;
  std::vector<Task<void>> syncs;
  for (const cluster::Node& node : view->nodes())
    if (node.region == region && view->may_hold(node))
      syncs.push_back(sync_member(hints, node, deadline, first));
  co_await when_all(clock, std::move(syncs));
  co_return first;
}

}  // namespace ouro::kv
