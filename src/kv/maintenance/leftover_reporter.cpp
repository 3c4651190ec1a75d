#include "kv/maintenance/leftover_reporter.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

constexpr Duration leftover_pause_min = std::chrono::seconds(1);
constexpr Duration leftover_pause_max = std::chrono::seconds(8);
constexpr Duration settling_timeout = std::chrono::seconds(2);

}  // namespace

LeftoverReporter::LeftoverReporter(HintCollaborators with, cluster::Administration& administration)
    : Worker("leftover_reporter", with.loop, leftover_pause_min),
      with_(with),
      administration_(administration),
      pause_(leftover_pause_min) {}

Task<WorkerStep> LeftoverReporter::step() {
  const Status reported = co_await report();
  pause_ = reported ? leftover_pause_min : std::min(2 * pause_, leftover_pause_max);
  co_return WorkerStep::of(reported, pause_);
}

Task<Status> LeftoverReporter::report() {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  if (!view->parts().leftovers.contains(with_.self)) co_return Status();
  const Status settled = co_await with_.hints.check_settled(view);
  if (!settled || closing()) co_return settled;
  cluster::CommandBody command = cluster::Settled{with_.self, view->epoch()};
  const Instant deadline = with_.loop.clock().now() + settling_timeout;
  const auto applied =
      co_await administration_.carry_out(std::move(command), "the node itself", deadline);
  if (!applied) co_return Error{ErrorCode::busy, applied.error().message};
  co_return Status();
}

}  // namespace ouro::kv
