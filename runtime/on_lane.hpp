// Blocking work from a coroutine: done on a lane, its result brought back to the caller's loop.
#pragma once

#include "base/lane.hpp"
#include "base/result.hpp"
#include "runtime/deadline.hpp"
#include "runtime/inbox.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"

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

inline Error disk_too_late() {
  return {ErrorCode::timeout, "timed out waiting for the disk: try again later"};
}

/// The same for somebody who waits with patience, in a line. Error busy: it is full; timeout: as
/// soon as patience is over, however long the lane is held up. Work whose turn comes later is not
/// begun, else a slow disk would soon do nothing but what comes too late. What has begun goes on
/// without its caller: `work` may refer only to what outlives the lane.
template <class T, class Work>
Task<Result<T>> on_lane(Lane& lane, Line& line, Deadline deadline, Work work) {
  if (deadline.expired()) co_return disk_too_late();
  std::shared_ptr<void> place = line.take_place();
  if (!place)
    co_return Error{ErrorCode::busy,
                    "too many requests are waiting for this node's disk: try again later"};
  auto in_time = [deadline, place = std::move(place), work = std::move(work)]() -> Result<T> {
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
