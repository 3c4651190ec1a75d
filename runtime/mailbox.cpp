#include "runtime/mailbox.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <mutex>
#include <utility>
#include <vector>

namespace ouro {

struct Mailbox::State {
  using Letters = std::vector<std::move_only_function<void()>>;

  /// The handler that is posted to the loop. It owns the work, which thus ends with its world.
  class Delivery {
   public:
    explicit Delivery(std::shared_ptr<State> state) : state_(std::move(state)) {}
    Delivery(Delivery&&) = default;
    ~Delivery() { take(); }

    void operator()() {
      for (std::move_only_function<void()>& work : take()) work();
    }

   private:
    Letters take() {
      const std::shared_ptr<State> state = std::move(state_);
      if (!state) return {};
      const std::lock_guard lock(state->mutex);
      return std::exchange(state->letters, {});
    }

    std::shared_ptr<State> state_;
  };

  explicit State(asio::any_io_executor to) : executor(std::move(to)) {}

  const asio::any_io_executor executor;
  std::mutex mutex;
  Letters letters;  // a Delivery is on its way unless this is empty
};

Mailbox::Mailbox(const asio::any_io_executor& executor)
    : state_(std::make_shared<State>(executor)) {}

void Mailbox::post(std::move_only_function<void()> work) const {
  constexpr std::size_t usual_count = 8;
  // `work` may own this mailbox, and may have run and ended by the time the lock is released.
  std::shared_ptr<State> state = state_;
  {
    const std::lock_guard lock(state->mutex);
    const bool first = state->letters.empty();
    if (first) state->letters.reserve(usual_count);
    state->letters.push_back(std::move(work));
    if (!first) return;
  }
  post_to(state->executor, State::Delivery(state));
}

}  // namespace ouro
