#include "runtime/post.hpp"

#include "runtime/coroutine.hpp"

#include <boost/asio/post.hpp>

#include <utility>

namespace ouro {

void post_to(const asio::any_io_executor& executor, UniqueFunction<void()> work) {
  asio::post(executor, std::move(work));
}

Task<void> yield_to(const asio::any_io_executor& executor) {
  return asio::post(executor, asio::use_awaitable);
}

}  // namespace ouro
