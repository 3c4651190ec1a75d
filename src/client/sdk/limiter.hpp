// A bound on concurrent requests.
#pragma once

#include "client/sdk/process_local.hpp"
#include "client/sdk/retry.hpp"

#include <condition_variable>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <optional>

namespace ouro::sdk {

/// A semaphore that serves its waiters in order of arrival. A forked child starts with all permits
/// free. Thread-safe.
class Limiter {
  struct Release {
    void operator()(Limiter* limiter) const { limiter->release(); }
  };

 public:
  /// Frees its place when it is destroyed, which must happen before the limiter is.
  using Permit = std::unique_ptr<Limiter, Release>;

  explicit Limiter(std::size_t capacity) : capacity_(capacity) {}

  /// Nothing if `deadline` passes first.
  std::optional<Permit> acquire(TimePoint deadline);

 private:
  struct Waiter {
    std::condition_variable woken{};
    bool granted = false;
  };

  void release();

  const std::size_t capacity_;
  std::mutex mutex_;  // guards everything below
  OwningProcess owner_;
  std::size_t used_ = 0;
  std::list<Waiter*> waiters_;  // empty unless all permits are in use
};

}  // namespace ouro::sdk
