// The memory for large request bodies.
#pragma once

#include "base/work_class.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>
#include <functional>
#include <memory>

namespace ouro::net {

/// A Semaphore of bytes, of which one tenant gets seven eighths, or a single body if that is
/// larger. A body stays for as long as its upload or its request takes, so without the remainder
/// slow uploads or a dead shard would stop the large requests of all other tenants. Copies share
/// their bytes. Thread-safe.
class BodyBudget {
  struct State;

 public:
  /// Bytes of the budget, a place in its queues, or empty. For use by one thread at a time.
  class Reservation {
   public:
    /// Whether the bytes are granted. Call it after each `on_progress`.
    bool advance();
    /// Returns all but `bytes` of a granted reservation.
    void shrink(std::size_t bytes);
    void release() { *this = Reservation(); }

   private:
    friend class BodyBudget;

    std::shared_ptr<State> state_;  // null once the total has been asked
    std::size_t bytes_ = 0;
    WorkClass tenant_ = WorkClass::none;
    std::function<void()> on_progress_;
    Semaphore::Permit of_tenant_;
    Semaphore::Permit of_total_;
  };

  explicit BodyBudget(std::size_t capacity);

  /// `on_progress` is called as in Semaphore::enqueue(), at most twice.
  [[nodiscard]] Reservation reserve(std::size_t bytes, WorkClass tenant,
                                    std::function<void()> on_progress) const;
  [[nodiscard]] std::size_t capacity() const;
  [[nodiscard]] std::size_t used() const;
  [[nodiscard]] std::size_t waiting() const;

 private:
  std::shared_ptr<State> state_;
};

}  // namespace ouro::net
