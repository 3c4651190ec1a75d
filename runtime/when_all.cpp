#include "runtime/when_all.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"

#include <cstddef>
#include <exception>
#include <memory>
#include <utility>

namespace ouro {

Task<void> when_all(Clock& clock, std::vector<Task<void>> tasks) {
  if (tasks.empty()) co_return;
  if (tasks.size() == 1) co_return co_await std::move(tasks.front());
  struct Join {
    std::unique_ptr<Timer> timer;
    std::size_t running;
  };
  const auto join = std::make_shared<Join>(Join{clock.make_timer(), tasks.size()});
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  for (Task<void>& task : tasks)
    asio::co_spawn(executor, std::move(task), [join](const std::exception_ptr& escaped) {
      check(escaped == nullptr);
      if (--join->running == 0) join->timer->wake();
    });
  while (join->running > 0) co_await join->timer->wait_until(Instant::max());
}

}  // namespace ouro
