#include "api/monitoring/documents/workers_json.hpp"

#include "api/http/json_parts.hpp"
#include "runtime/time_text.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace ouro::api {

std::string workers_json(const std::vector<WorkerStatus>& workers, const Clock& clock) {
  const auto time = [now = clock.now(), wall = clock.wall()](std::optional<Instant> at) -> Json {
    if (!at) return nullptr;
    const auto age = static_cast<WallTime>((now - *at) / std::chrono::microseconds(1));
    return rfc3339(wall - std::min(wall, age));
  };
  Json list = Json::array();
  for (const WorkerStatus& worker : workers)
    list.push_back({{"name", worker.name},
                    {"state", worker_state_name(worker.state)},
                    {"since", time(worker.since)},
                    {"reason", worker.reason},
                    {"stuck", worker.stuck},
                    {"last_success", time(worker.last_success)},
                    {"last_error", worker.last_error},
                    {"last_error_at", time(worker.last_error_at)},
                    {"steps_total", worker.steps},
                    {"errors_total", worker.errors}});
  return dump_json(Json{{"workers", std::move(list)}});
}

}  // namespace ouro::api
