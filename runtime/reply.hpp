// From callbacks to coroutines: awaiting what somebody will answer later, perhaps on another
// thread.
#pragma once

#include "runtime/coroutine.hpp"

#include <boost/asio/any_completion_handler.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace ouro {

// The templates in this file only carry a result. Suspending, resuming and spawning are ordinary
// functions, because Asio's templates for them are expensive to compile for each result type.

/// A suspended coroutine, which this object owns together with its callers' frames.
class SuspendedTask {
 public:
  using Handler = asio::any_completion_handler<void()>;

  SuspendedTask(Handler handler, asio::any_io_executor executor)
      : handler_(std::move(handler)), executor_(std::move(executor)) {}

  /// Resumes the coroutine on its own executor, never inside the call. Call it once, from any
  /// thread.
  void resume();

 private:
  Handler handler_;
  asio::any_io_executor executor_;
};

/// Suspends the caller and passes it to `start`.
Task<void> suspend(std::function<void(SuspendedTask)> start);

/// The means to answer one waiting coroutine, once, from any thread. The coroutine resumes on its
/// own executor, never inside the call. A Reply that is destroyed unanswered destroys the coroutine
/// where it stands: that is how a killed node's work ends, and nothing else may drop one.
template <class T>
class Reply {
 public:
  /// `result` lives in a frame that `waiting` owns.
  Reply(SuspendedTask waiting, std::optional<T>& result)
      : waiting_(std::move(waiting)), result_(&result) {}

  void operator()(T value) {
    result_->emplace(std::move(value));
    waiting_.resume();
  }

 private:
  SuspendedTask waiting_;
  std::optional<T>* result_;
};

/// Calls `start(Reply<T>)` and suspends until it is answered. `start` runs before this returns to
/// the event loop. T must be movable.
///
///   Task<Status> flushed = await_reply<Status>([&db](Reply<Status> reply) {
///     db.flush(std::move(reply));
///   });
///   const Status status = co_await std::move(flushed);
template <class T, class Start>
Task<T> await_reply(Start start) {
  std::optional<T> result;
  Task<void> answered = suspend(
      [&start, &result](SuspendedTask waiting) { start(Reply<T>(std::move(waiting), result)); });
  co_await std::move(answered);
  co_return std::move(*result);
}

/// Runs `task` on `executor` (another event loop of this node) and returns when it has ended.
Task<void> on_executor(asio::any_io_executor executor, Task<void> task);

/// Runs `task` and keeps its result in `result`, which must outlive it.
template <class T>
Task<void> store_result(Task<T> task, std::optional<T>& result) {
  result.emplace(co_await std::move(task));
}

/// Runs `task` on `executor` (another event loop of this node) and brings its result back.
template <class T>
Task<T> on_executor(asio::any_io_executor executor, Task<T> task) {
  std::optional<T> result;
  Task<void> ended = on_executor(std::move(executor), store_result(std::move(task), result));
  co_await std::move(ended);
  co_return std::move(*result);
}

}  // namespace ouro
