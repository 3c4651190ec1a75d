#include "api/http/turns.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

namespace ouro::api {

Task<bool> await_slice(std::shared_ptr<Account> account, Clock& clock, Instant deadline) {
  LoopSemaphore::Permit permit = account->slice.try_acquire(account->tenant.turn_size);
  const bool queued = !permit.granted();
  if (queued) permit = co_await account->slice.acquire(clock, account->tenant.turn_size, deadline);
  // The permit lasts for one turn of the loop, and not for the work, which may wait for disks.
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  co_await yield_to(executor);
  co_return queued;
}

}  // namespace ouro::api
