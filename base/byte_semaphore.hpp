// A memory budget that callers wait for in order of arrival.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

namespace ouro {

/// A counting semaphore over bytes with a first-in, first-out queue, so that large claims are not
/// starved by small ones. It never blocks: a claim that does not fit is notified later. Copies
/// share one budget. Thread-safe.
class ByteSemaphore {
  struct State;
  struct Claim;

 public:
  /// A claim on the budget, granted or still queued. Destroying it releases the bytes or leaves the
  /// queue. It may outlive the semaphore. Each permit is for use by one thread.
  class Permit {
   public:
    Permit();
    Permit(Permit&& other) noexcept;
    Permit& operator=(Permit&& other) noexcept;
    ~Permit();

    /// False while queued, and for an empty permit.
    bool granted() const;
    /// Returns all but `bytes` of a granted claim to the budget.
    void shrink(std::size_t bytes);
    /// Makes the permit empty. Its callback is not called after this returns.
    void release();

   private:
    friend class ByteSemaphore;
    std::shared_ptr<State> state_;
    std::unique_ptr<Claim> claim_;
  };

  explicit ByteSemaphore(std::size_t capacity);

  /// Claims `bytes`, or the whole capacity if that is less. If the claim has to queue, `on_granted`
  /// is called once when its turn comes: on the releasing thread and under the semaphore's lock, so
  /// it should only post to an event loop.
  Permit acquire(std::size_t bytes, std::function<void()> on_granted) const;

  std::size_t capacity() const;
  std::size_t used() const;
  std::size_t waiting() const;  ///< Number of queued claims.

 private:
  std::shared_ptr<State> state_;
};

}  // namespace ouro
