#include "backup/operations/parallel.hpp"

#include <algorithm>
#include <system_error>
#include <thread>
#include <vector>

namespace ouro::backup {

Status run_parallel(std::size_t count, unsigned workers, const ParallelTask& task) {
  std::atomic<std::size_t> next = 0;
  std::atomic<bool> cancelled = false;
  Status first_failure;
  const auto work = [&] {
    for (std::size_t index = next++; index < count && !cancelled; index = next++) {
      const Status status = task(index, cancelled);
      if (!status && !cancelled.exchange(true)) first_failure = status;
    }
  };
  std::vector<std::thread> threads;
  try {
    while (threads.size() + 1 < std::min<std::size_t>(workers, count)) threads.emplace_back(work);
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch)
    // At the limit on threads, those that have started do all the work.
  }
  work();
  for (std::thread& thread : threads) thread.join();
  return first_failure;
}

}  // namespace ouro::backup
