// Writes lines to standard output and standard error without ever blocking the caller.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace spdlog {
class async_logger;
namespace details {
class thread_pool;
}
}  // namespace spdlog

namespace ouro::server {

/// A file descriptor behind spdlog's bounded asynchronous queue. If the reader stalls, the oldest
/// queued lines are dropped; if it is gone, all are. SIGPIPE must be ignored. Outputs that
/// share their file with standard error do not interleave within a write. Thread-safe.
class AsyncOutput {
 public:
  /// Makes the line that reports `count` dropped lines. It is written when output works again.
  using DropNotice = std::function<std::string(std::uint64_t count)>;

  /// `descriptor` stays the caller's. `notice` may be null.
  AsyncOutput(int descriptor, std::size_t lines_max, DropNotice notice);
  /// Blocks until the queue is written. Do not destroy an output whose reader may have stalled.
  ~AsyncOutput();
  AsyncOutput(const AsyncOutput&) = delete;
  AsyncOutput& operator=(const AsyncOutput&) = delete;

  /// `line` includes its newline.
  void write(std::string_view line);
  /// For lines whose loss the caller must know of. Queues them only once the queue is empty, so
  /// they displace nothing. Errors: timeout, after which they may still be written, and io.
  Status write_and_wait(std::string_view lines, std::chrono::milliseconds timeout);
  /// Waits until every line so far is written or dropped. False if `timeout` passes first.
  bool flush(std::chrono::milliseconds timeout) const;
  /// Lines lost to a full queue or a failed write.
  std::uint64_t dropped() const;

 private:
  class Writer;
  std::shared_ptr<Writer> writer_;
  std::shared_ptr<spdlog::details::thread_pool> queue_;
  std::shared_ptr<spdlog::async_logger> logger_;
};

}  // namespace ouro::server
