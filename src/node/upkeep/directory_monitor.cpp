#include "node/upkeep/directory_monitor.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <chrono>
#include <utility>

namespace ouro::node {

DirectoryMonitor::DirectoryMonitor(Parts parts)
    : Worker("directory_monitor", parts.loop), parts_(std::move(parts)) {}

Task<WorkerStep> DirectoryMonitor::step() {
  auto work = [&files = parts_.files] { return files.verify_pins(); };
  auto verifying = on_lane<void>(parts_.lane, work);
  const Status same = co_await std::move(verifying);
  if (same) co_return WorkerStep::idle(std::chrono::seconds(1));
  parts_.exit({ErrorCode::denied,
               same.error().message +
                   ". The node has written only to the directory that it opened, which may hold "
                   "acknowledged writes: keep it. Check that the right volume is mounted, and "
                   "start the node again"});
  co_return WorkerStep::finished();
}

}  // namespace ouro::node
