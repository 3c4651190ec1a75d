#include "runtime/post.hpp"

#include "base/work_class.hpp"
#include "runtime/coroutine.hpp"

#include <boost/asio/post.hpp>

#include <utility>

namespace ouro {

void post_to(const asio::any_io_executor& executor, std::move_only_function<void()> work) {
  asio::post(executor, [of = current_work_class, posted = std::move(work)]() mutable {
    const WorkScope scope(of);
    posted();
  });
}

Task<void> yield_to(const asio::any_io_executor& executor) {
  auto post = [executor](auto resume) { post_to(executor, std::move(resume)); };
  return asio::async_initiate<const asio::use_awaitable_t<>, void()>(post, asio::use_awaitable);
}

}  // namespace ouro
