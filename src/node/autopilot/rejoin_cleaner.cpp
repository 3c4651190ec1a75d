#include "node/autopilot/rejoin_cleaner.hpp"

#include "node/autopilot/rejoin.hpp"
#include "node/control.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::node {

bool RejoinCleaner::has_majorities() const {
  const std::shared_ptr<const cluster::View> view = parts_.control.metadata().view();
  const auto is_up = [this](NodeId node) {
    return node == parts_.control.self() || parts_.world.control().peers().reachable(node);
  };
  for (const unsigned family : view->families())
    for (ring::Arc arc = 0; arc < view->ring().arc_count(); ++arc) {
      const auto replicas = view->replicas(arc, family).reads;
      if (!replicas.empty() && 2 * std::ranges::count_if(replicas, is_up) <= std::ssize(replicas))
        return false;
    }
  return true;
}

Task<WorkerStep> RejoinCleaner::step() {
  constexpr Duration pause = std::chrono::seconds(1);
  if (!has_majorities())
    co_return WorkerStep::waiting("removed/ is kept until every arc has a majority up", pause);
  auto work = [&files = parts_.world.files(), directory = parts_.directory] {
    return finish_rejoin(files, directory);
  };
  auto deleting = on_lane<void>(parts_.lane, std::move(work));
  const Status deleted = co_await std::move(deleting);
  if (!deleted) co_return WorkerStep::of(deleted, pause);
  co_return WorkerStep::finished();
}

}  // namespace ouro::node
