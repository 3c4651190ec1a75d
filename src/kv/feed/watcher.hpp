// What changes in a bucket, as it happens?
#pragma once

#include "base/change_cause.hpp"
#include "kv/request.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

using ouro::ChangeCause;

/// A key has changed. It tells the present state, not each one on the way there.
struct ChangeEvent {
  std::string key;
  bool exists = true;     ///< Else it was deleted, or has expired.
  unsigned siblings = 0;  ///< Values it has at the same time.
  std::string etag;       ///< Of the newest; empty if it does not exist.
  /// For the next write of the key; covers every write of this event. Empty in typed buckets.
  std::string context;
  std::vector<FoundValue> values{};  ///< If the watch asked for them. Newest first.
  /// In a set bucket `key` names the set, and the event is about this member.
  std::optional<std::string> member{};
  WallTime expires = 0;  ///< When the key's last value expires; 0: never. Also without values.
  /// With Watch::records, the key's encoded backup record; empty if it does not exist.
  std::string record{};

  // Only in strong buckets:
  /// The commit stamp. 0 in a first copy and for stored changes without one, where `cause` is
  /// unknown.
  WallTime time = 0;
  std::string txn{};  ///< The same in all events of one transaction.
  ChangeCause cause = ChangeCause::write;
  bool leased = false;              ///< The key is attached to a lease.
  std::optional<FoundValue> old{};  ///< With Watch::old, if the key existed.
};

struct Changes {
  std::vector<ChangeEvent> events;
  /// Some changes can be told no more, for the log of them was trimmed: list the bucket, then go on
  /// here. Only what changed before this answer is concerned.
  bool resync = false;
  std::string ended;  ///< Not empty: why there will be no more, a sentence.
  /// Retryable: this node cannot learn of changes. The events and the feed's cursor are valid, and
  /// the client should continue from that cursor on another node.
  std::optional<Failure> failure{};
  bool listed = false;  ///< With Watch::marks: these events complete the first copy.
  /// Unless 0, every change up to this time has been delivered, counting these events.
  WallTime resolved = 0;
};

/// What one client follows. Its queue is bounded: a client that is slow asks late, and is told
/// what changed since. For use on its watcher's loop, one call at a time; the watcher outlives it.
class Feed {
 public:
  virtual ~Feed() = default;

  /// The next changes, as soon as there are any; none if `deadline` comes first. A change is told
  /// at least once, the changes of a key in their order.
  virtual Task<Changes> next(Instant deadline) = 0;
  /// Ends the present wait in next(), or else the next one.
  virtual void wake() = 0;

  /// What next() has told so far, for Watch::since of any node. Names no node, and is good for as
  /// long as the log of changes is kept. Its size is bounded (kv/feed/cursor_issuer.hpp); on a
  /// large ring that may take a write, whose failure is returned.
  virtual Task<Outcome<std::string>> cursor(Instant deadline) = 0;
};

struct Watch {
  std::string bucket;
  std::string prefix;  ///< Only keys that begin with it.
  std::string since;   ///< "now", "0" (all keys there are, then what changes), or a cursor.
  Instant deadline;    ///< For the beginning only.
  /// The client waits only briefly, so the changes after a cursor are read from the replicas at
  /// once. Otherwise the newest of them may follow a moment after the watch has begun.
  bool brief = false;
  bool values = false;  ///< Events carry the values of their keys.
  bool marks = false;   ///< Report Changes::listed and Changes::resolved.
  /// For a backup. An eventual bucket's events have stored keys and ChangeEvent::record. A strong
  /// bucket's feed fails with cursor_too_old at a change whose value was not logged.
  bool records = false;
  bool old = false;  ///< Events carry what they replaced. Only in strong buckets.
  /// Instead of `since`: the changes with this stamp or a later one. Only in strong buckets.
  std::optional<WallTime> since_time{};
  bool recent_only = false;  ///< As in strong::Watch.
};

/// Serves the clients of one event loop; for use on that loop only.
class Watcher {
 public:
  virtual ~Watcher() = default;

  /// Failures: invalid_argument (a bucket that is not watched, a cursor of something else),
  /// cursor_too_old, overloaded, quorum_not_met and timeout.
  virtual Task<Outcome<std::unique_ptr<Feed>>> watch(Watch request) = 0;
};

}  // namespace ouro::kv
