#include "runtime/reply.hpp"

#include <boost/asio/post.hpp>

namespace ouro {

void SuspendedTask::resume() {
  asio::post(executor_, [handler = std::move(handler_)]() mutable { std::move(handler)(); });
}

Task<void> suspend(std::function<void(SuspendedTask)> start) {
  auto initiation = [start = std::move(start)](auto handler) {
    asio::any_io_executor executor = handler.get_executor();
    start(SuspendedTask(SuspendedTask::Handler(std::move(handler)), std::move(executor)));
  };
  return asio::async_initiate<const asio::use_awaitable_t<>, void()>(std::move(initiation),
                                                                     asio::use_awaitable);
}

Task<void> on_executor(asio::any_io_executor executor, Task<void> task) {
  return asio::co_spawn(executor, std::move(task), asio::use_awaitable);
}

}  // namespace ouro
