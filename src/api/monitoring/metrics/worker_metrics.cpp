#include "api/monitoring/metrics/metrics_parts.hpp"

#include <chrono>
#include <string>

namespace ouro::api {

void write_workers(Exposition& out, const WorkerReport& report) {
  out.gauge("ouro_worker_state", "1 for the current state of each background worker.");
  for (const WorkerStatus& worker : report.workers)
    out.sample(1,
               {{"worker", worker.name}, {"state", std::string(worker_state_name(worker.state))}});
  out.gauge("ouro_worker_stuck", "1 if the worker keeps failing or makes no progress.");
  for (const WorkerStatus& worker : report.workers)
    out.sample(worker.stuck ? 1 : 0, {{"worker", worker.name}});
  out.counter("ouro_worker_errors", "Failed steps of the worker.");
  for (const WorkerStatus& worker : report.workers)
    out.sample(number(worker.errors), {{"worker", worker.name}});
  out.gauge("ouro_worker_last_success_age_seconds",
            "Time since the worker's last successful step.");
  for (const WorkerStatus& worker : report.workers)
    if (worker.last_success)
      out.sample(std::chrono::duration<double>(report.now - *worker.last_success).count(),
                 {{"worker", worker.name}});
}

}  // namespace ouro::api
