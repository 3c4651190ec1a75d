#include "sim/run.hpp"

#include <exception>

namespace ouro::sim {

void spawn(Scheduler& scheduler, Life life, Task<void> task) {
  asio::co_spawn(scheduler.executor(life), std::move(task),
                 [](const std::exception_ptr& escaped) { check(escaped == nullptr); });
}

bool run(Scheduler& scheduler, Life life, Task<void> task, Duration limit) {
  const auto ended = std::make_shared<bool>(false);
  asio::co_spawn(scheduler.executor(life), std::move(task),
                 [ended](const std::exception_ptr& escaped) {
                   check(escaped == nullptr);
                   *ended = true;
                 });
  return scheduler.run_until([&ended] { return *ended; }, limit);
}

}  // namespace ouro::sim
