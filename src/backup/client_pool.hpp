// Shares single-threaded HTTP clients, and their connections, among threads.
#pragma once

#include <functional>
#include <list>
#include <mutex>
#include <utility>

namespace ouro::backup {

/// Holds at most as many clients as threads have used it at once.
template <class Client>
class ClientPool {
 public:
  explicit ClientPool(std::function<Client()> make) : make_(std::move(make)) {}

  /// Calls `use` with a client that no other thread has, and returns its result.
  template <class Use>
  auto with_client(const Use& use) {
    std::list<Client> taken;
    std::unique_lock lock(mutex_);
    if (idle_.empty()) idle_.push_back(make_());
    taken.splice(taken.begin(), idle_, idle_.begin());
    lock.unlock();
    auto result = use(taken.front());
    lock.lock();
    idle_.splice(idle_.begin(), taken);
    return result;
  }

 private:
  const std::function<Client()> make_;
  std::mutex mutex_;
  std::list<Client> idle_;
};

}  // namespace ouro::backup
