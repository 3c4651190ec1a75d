// The changes of a bucket, across node failures.
#pragma once

#include <ouro/sdk/outcome.hpp>
#include <ouro/sdk/value.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::sdk {

class Transport;

struct WatchOptions {
  std::string prefix{};
  /// "now", "0" for all existing keys first, Watch::cursor() or Scan::since().
  std::string since = "now";
  bool values = false;  ///< Put events carry their values. Needs the permission to read.
};

struct Event {
  enum class Kind : std::uint8_t {
    put,
    remove,
    resync,  ///< Some changes are no longer known: scan the bucket. Later changes follow.
  };

  Kind kind = Kind::put;
  std::string key{};
  std::string etag{};
  std::string context{};
  std::vector<Value> values{};  ///< Of a put, with WatchOptions::values. Several are siblings.
  /// In a set bucket, the member that was added (put) or removed.
  std::optional<std::string> member{};
};

/// Long-polls from its cursor, and leaves a node that fails, is cut off or has too many watches.
/// One thread at a time, except for close().
class Watch {
 public:
  /// The next event, or nothing if none comes within about `wait`. Fails with watch_ended if the
  /// bucket is dropped, and with cursor_too_old. After any other failure, another call resumes.
  [[nodiscard]] Outcome<std::optional<Event>> next(std::chrono::milliseconds wait);

  /// A watch from this position delivers every event that next() has not yet returned. It may
  /// repeat some that arrived in the same response.
  const std::string& cursor() const { return events_.empty() ? after_events_ : before_events_; }

  /// Makes next() fail with watch_closed, also on copies; a blocked call returns within about a
  /// second. Any thread or signal handler may call it. cursor() remains valid.
  void close() const { *closed_ = true; }

 private:
  friend class Bucket;

  Watch(std::shared_ptr<Transport> transport, std::string target, std::string since);

  bool closed() const;
  Outcome<void> poll(std::chrono::milliseconds wait);

  std::shared_ptr<Transport> transport_;
  std::string target_;
  std::shared_ptr<std::atomic<bool>> closed_ = std::make_shared<std::atomic<bool>>(false);
  std::uint64_t client_closes_;  // how often the client had been closed when the watch began
  std::deque<Event> events_;
  std::string before_events_;
  std::string after_events_;
  std::string ended_;  // the reason, once the server has ended the watch
};

}  // namespace ouro::sdk
