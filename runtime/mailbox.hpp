// Carries work from other threads to one event loop, in batches.
#pragma once

#include "runtime/task.hpp"

#include <functional>
#include <memory>

namespace ouro {

/// Like post_to(), except that all work which arrives before the loop gets to the first runs in one
/// turn, in order, and costs one wake-up. Copies are the same mailbox; any thread may use one.
/// Senders bound what they have in it.
class Mailbox {
 public:
  explicit Mailbox(const asio::any_io_executor& executor);

  /// `work` is destroyed without a call if the executor's world ends first.
  void post(std::move_only_function<void()> work) const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace ouro
