#include "runtime/reply.hpp"

#include "base/work_class.hpp"

#include <boost/asio/post.hpp>

namespace ouro {
namespace {

Task<void> run_in_class(WorkClass of, Task<void> task) {
  current_work_class = of;
  co_await std::move(task);
}

}  // namespace

void SuspendedTask::resume() {
  asio::post(executor_, [handler = std::move(handler_)]() mutable { std::move(handler)(); });
}

Task<void> suspend(std::function<void(SuspendedTask)> start) {
  auto initiation = [start = std::move(start)](auto handler) {
    asio::any_io_executor executor = handler.get_executor();
    auto resume = [of = current_work_class, waiting = std::move(handler)]() mutable {
      const WorkScope scope(of);
      waiting();
    };
    start(SuspendedTask(SuspendedTask::Handler(std::move(resume)), std::move(executor)));
  };
  return asio::async_initiate<const asio::use_awaitable_t<>, void()>(std::move(initiation),
                                                                     asio::use_awaitable);
}

Task<void> on_executor(asio::any_io_executor executor, Task<void> task) {
  const WorkClass of = current_work_class;
  co_await asio::co_spawn(executor, run_in_class(of, std::move(task)), asio::use_awaitable);
  current_work_class = of;
}

}  // namespace ouro
