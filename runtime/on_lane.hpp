// Blocking work from a coroutine: done on a lane, its result brought back to the caller's loop.
#pragma once

#include "base/lane.hpp"
#include "base/result.hpp"
#include "runtime/deadline.hpp"
#include "runtime/inbox.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"
#include "runtime/semaphore.hpp"

#include <memory>
#include <optional>
#include <utility>

namespace ouro {

/// Calls `work()`, which answers a Result<T>, on `lane`. What it refers to must live until it has
/// run: it is destroyed unrun, with the waiting coroutine, when the lane is.
template <class T, class Work>
Task<Result<T>> on_lane(Lane& lane, Work work) {
  return await_reply<Result<T>>([&lane, work = std::move(work)](Reply<Result<T>> reply) mutable {
    lane.post([work = std::move(work), reply = std::move(reply)]() mutable { reply(work()); });
  });
}

/// The same with a deadline and a bound. The job holds one unit of `queue` until it has run, even
/// if its caller is gone. Error busy: no unit is free; timeout: as soon as the deadline passes,
/// however long the lane is held up. A job that is reached later is skipped, or else a slow disk
/// would soon do only work that comes too late. One that has begun goes on without its caller:
/// `work` may refer only to what outlives the lane.
template <class T, class Work>
Task<Result<T>> on_lane(Lane& lane, const Semaphore& queue, Deadline deadline, Work work) {
  if (deadline.expired()) co_return disk_too_late();
  Semaphore::Permit permit = queue.try_acquire(1);
  if (!permit.granted()) co_return disk_overloaded();
  auto in_time = [deadline, permit = std::move(permit), work = std::move(work)]() -> Result<T> {
    if (deadline.expired()) return disk_too_late();
    return work();
  };
  if (deadline.clock == nullptr) {
    Task<Result<T>> waiting = on_lane<T>(lane, std::move(in_time));
    co_return co_await std::move(waiting);
  }
  auto told = std::make_shared<Inbox<Result<T>>>(*deadline.clock);
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  lane.post([told, executor, in_time = std::move(in_time)]() mutable {
    // The inbox is let go of on its own loop.
    post_to(executor, [told = std::move(told), result = in_time()]() mutable {
      told->send(std::move(result));
    });
  });
  std::optional<Result<T>> result = co_await told->next(deadline.at);
  if (!result) co_return disk_too_late();
  co_return std::move(*result);
}

}  // namespace ouro
