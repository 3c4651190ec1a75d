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

using CommitTime = std::chrono::sys_time<std::chrono::microseconds>;

struct WatchOptions {
  std::string prefix{};
  /// "now", "0" for all existing keys first, Watch::cursor() or Scan::since().
  std::string since = "now";
  bool values = false;  ///< Put events carry their values. Needs the permission to read.
  bool old = false;    ///< Events carry what they replaced. Needs the bucket property `old_values`.
  bool marks = false;  ///< Adds the events `listed` and `resolved`.
  bool reconnect = false;  ///< During an outage, next() returns nothing instead of failing.
  /// Instead of `since`, in a strong bucket: the changes from this time on.
  std::optional<CommitTime> since_time{};
};

struct Event {
  enum class Kind : std::uint8_t {
    put,
    remove,
    resync,    ///< Some changes are no longer known: scan the bucket. Later changes follow.
    listed,    ///< With WatchOptions::marks: the first copy is complete.
    resolved,  ///< With WatchOptions::marks: all changes up to `time` were delivered.
  };

  Kind kind = Kind::put;
  std::string key{};
  std::string etag{};
  std::string context{};
  std::vector<Value> values{};  ///< Of a put, with WatchOptions::values. Several are siblings.
  /// In a set bucket, the member that was added (put) or removed.
  std::optional<std::string> member{};
  std::optional<Expiry> expires{};  ///< Of a put.

  // Only in the changes of a strong bucket:
  std::optional<CommitTime> time{};
  std::string txn{};           ///< The same in all events of one transaction.
  std::string cause{};         ///< write, expiry, lease, restore or table_deleted.
  std::optional<Value> old{};  ///< With WatchOptions::old, if the key existed.
};

struct HistoryExtent {
  std::optional<CommitTime> oldest{};
  std::uint64_t bytes = 0;
  bool cut_short = false;  ///< Changes were removed early, for lack of space.
};

struct ShardHistory : HistoryExtent {
  std::uint32_t shard = 0;
  std::uint64_t first = 0, last = 0;      ///< Positions in its log.
  std::optional<std::uint32_t> parent{};  ///< The shard that it split from.
};

/// An eventual bucket has no shards, and its figures are those of the node that responded.
struct History : HistoryExtent {
  std::vector<ShardHistory> shards{};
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

  Watch(std::shared_ptr<Transport> transport, std::string target, const WatchOptions& options);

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
  bool marks_;
  bool reconnect_;
  bool copying_;  // a first copy asks for marks, because it then needs no snapshot
};

}  // namespace ouro::sdk
