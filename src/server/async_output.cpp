#include "server/async_output.hpp"

#include <spdlog/async.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>

#include <poll.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <mutex>
#include <thread>
#include <utility>

namespace ouro::server {
namespace {

/// After 2>&1 two outputs share a pipe, which may interleave writes of more than PIPE_BUF bytes.
/// Returns the lock that orders them, or null for a descriptor of another file.
std::mutex* lock_of_shared_file(int descriptor) {
  static std::mutex mutex;
  struct stat own {};
  struct stat errors {};
  const bool shared = ::fstat(descriptor, &own) == 0 && ::fstat(STDERR_FILENO, &errors) == 0 &&
                      own.st_dev == errors.st_dev && own.st_ino == errors.st_ino;
  return shared ? &mutex : nullptr;
}

}  // namespace

/// Runs on the queue's only thread. It bypasses stdio, whose lock a stalled write would hold.
class AsyncOutput::Writer final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  Writer(int descriptor, DropNotice notice, spdlog::details::thread_pool& queue)
      : descriptor_(descriptor), notice_(std::move(notice)), queue_(queue) {}

  std::uint64_t dropped() const { return failed_ + queue_.overrun_counter(); }
  void note_queued() { ++queued_; }
  std::uint64_t queued() const { return queued_; }
  std::uint64_t finished() const { return written_ + dropped(); }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const std::uint64_t lost = dropped();
    if (notice_ && lost > reported_ && write_all(notice_(lost - reported_))) reported_ = lost;
    ++(write_all({message.payload.data(), message.payload.size()}) ? written_ : failed_);
  }
  void flush_() override {}

  bool write_all(std::string_view text) const {
    std::unique_lock<std::mutex> turn;
    if (file_lock_ != nullptr) turn = std::unique_lock(*file_lock_);
    while (!text.empty()) {
      const ssize_t count = ::write(descriptor_, text.data(), text.size());
      if (count > 0) {
        text.remove_prefix(static_cast<std::size_t>(count));
      } else if (count < 0 && errno == EAGAIN) {  // the parent made the descriptor non-blocking
        pollfd writable{.fd = descriptor_, .events = POLLOUT, .revents = 0};
        ::poll(&writable, 1, -1);
      } else if (count == 0 || errno != EINTR) {
        return false;
      }
    }
    return true;
  }

  const int descriptor_;
  std::mutex* const file_lock_ = lock_of_shared_file(descriptor_);
  const DropNotice notice_;
  spdlog::details::thread_pool& queue_;
  std::atomic<std::uint64_t> queued_ = 0;
  std::atomic<std::uint64_t> written_ = 0;
  std::atomic<std::uint64_t> failed_ = 0;
  std::uint64_t reported_ = 0;
};

AsyncOutput::AsyncOutput(int descriptor, std::size_t lines_max, DropNotice notice)
    : queue_(std::make_shared<spdlog::details::thread_pool>(
          lines_max, 1, [] { ::pthread_setname_np(::pthread_self(), "output"); })) {
  writer_ = std::make_shared<Writer>(descriptor, std::move(notice), *queue_);
  logger_ = std::make_shared<spdlog::async_logger>("output", writer_, queue_,
                                                   spdlog::async_overflow_policy::overrun_oldest);
}

AsyncOutput::~AsyncOutput() = default;

void AsyncOutput::write(std::string_view line) {
  writer_->note_queued();
  logger_->log(spdlog::level::info, spdlog::string_view_t(line.data(), line.size()));
}

Status AsyncOutput::write_and_wait(std::string_view lines, std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  Error stalled{ErrorCode::timeout, "the reader has stalled"};
  if (!flush(timeout)) return stalled;
  const std::uint64_t lost = dropped();
  write(lines);
  const auto left = deadline - std::chrono::steady_clock::now();
  if (!flush(std::chrono::ceil<std::chrono::milliseconds>(left))) return stalled;
  if (dropped() == lost) return {};
  return Error{ErrorCode::io, "the write failed; the reader has exited, or the disk is full"};
}

// spdlog's own flush does not wait, and its request would push a line out of a full queue.
bool AsyncOutput::flush(std::chrono::milliseconds timeout) const {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  const std::uint64_t queued = writer_->queued();
  while (writer_->finished() < queued) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

std::uint64_t AsyncOutput::dropped() const { return writer_->dropped(); }

}  // namespace ouro::server
