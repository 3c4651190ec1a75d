#include "node/worker_reports.hpp"

#include "runtime/worker_registry.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <cstddef>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

void log_worker_event(WorkerEvent event, const WorkerStatus& worker) {
  switch (event) {
    case WorkerEvent::failed:
      return spdlog::info(R"(msg="worker will retry" worker={} why={:?})", worker.name,
                          worker.reason);
    case WorkerEvent::failing:
      return spdlog::warn(R"(msg="worker keeps failing" worker={} why={:?})", worker.name,
                          worker.reason);
    case WorkerEvent::waiting:
      return spdlog::info(R"(msg="worker is waiting" worker={} why={:?})", worker.name,
                          worker.reason);
    case WorkerEvent::recovered:
      return spdlog::info(R"(msg="worker has recovered" worker={})", worker.name);
  }
}

}  // namespace

void log_worker_events(World& world) {
  world.control().workers().set_listener(log_worker_event);
  for (std::size_t i = 0; i < world.loop_count(); ++i)
    world.loop(i).workers().set_listener(log_worker_event);
}

std::vector<WorkerStatus> worker_statuses(World& world) {
  const Instant now = world.control().clock().now();
  std::vector<WorkerStatus> all = world.control().workers().statuses(now);
  for (std::size_t i = 0; i < world.loop_count(); ++i)
    for (WorkerStatus& worker : world.loop(i).workers().statuses(now))
      all.push_back(std::move(worker));
  return merge_workers(std::move(all));
}

std::vector<api::NodeFault> worker_faults(const std::vector<WorkerStatus>& workers) {
  std::vector<api::NodeFault> faults;
  for (const WorkerStatus& worker : workers) {
    if (!worker.stuck) continue;
    const bool fails = worker.state == WorkerState::failing;
    std::string text = fmt::format("has a background worker, {}, that {}", worker.name,
                                   fails ? "keeps failing" : "has made no progress for hours");
    if (!worker.reason.empty()) text += ": " + worker.reason;
    faults.push_back({.code = "worker_stuck",
                      .text = std::move(text),
                      .fix = "ouro node workers",
                      .advisory = !fails});
  }
  return faults;
}

}  // namespace ouro::node
