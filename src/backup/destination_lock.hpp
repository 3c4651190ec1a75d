// Keeps prune apart from all other runs on a destination, and a cluster's followers from each
// other.
#pragma once

#include "backup/environment.hpp"
#include "backup/store/object_store.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::backup {

enum class LockMode : std::uint8_t { shared, exclusive };

struct LockRivals {
  std::vector<StoredObject> live{};     ///< They conflict with the own lock.
  std::vector<StoredObject> expired{};  ///< Of any mode.
};

/// Judges a listing of locks. Ages are differences between the store's own timestamps, so the
/// clocks of the machines that run backups do not matter.
LockRivals find_rivals(const std::vector<StoredObject>& locks, const StoredObject& own);

/// All objects below a folder. Each page is retried.
Result<std::vector<StoredObject>> list_all(ObjectStore& store, Environment& environment,
                                           const std::string& folder);

/// A lease. A run writes a uniquely named object and then lists the others, because S3 servers do
/// not all enforce conditional writes. Others treat the lock as expired `ttl` after its last
/// renewal, and the holder gives it up for good a quarter earlier. Thread-safe.
class DestinationLock {
 public:
  DestinationLock(ObjectStore& store, Environment& environment, std::chrono::seconds ttl)
      : store_(store), environment_(environment), ttl_(ttl) {}

  /// Waits for the locks of dead runs to expire. Error exists if a rival renews its lock.
  Status acquire(LockMode mode);
  /// The same for a lock that excludes only the other followers of that cluster.
  Status acquire_as_follower(std::uint64_t founding);
  void release();

  /// Renews the lock if that is due, and fails with closed once it has lapsed. Succeeds if no lock
  /// was acquired.
  Status keep();
  /// The same, and checks that no other run has removed the lock as expired.
  Status confirm();

  /// The destination's time when the lock was last acquired; 0 if it never was.
  WallTime acquired_at() const { return acquired_at_; }
  std::chrono::seconds ttl() const { return ttl_; }

 private:
  Status acquire_named(std::string_view prefix);
  /// Returns the live rivals, and holds the lock if there are none.
  Result<std::vector<StoredObject>> try_acquire(std::string_view prefix);
  Status check_age();
  /// The caller holds writing_.
  Status write_object();

  ObjectStore& store_;
  Environment& environment_;
  const std::chrono::seconds ttl_;
  std::mutex writing_;  // of the lock's object; also guards the next two
  std::string name_;
  Duration retry_at_{};  // after a failed renewal
  std::atomic<WallTime> acquired_at_ = 0;
  std::atomic<bool> held_ = false;
  std::atomic<bool> lapsed_ = false;
  std::atomic<Duration> renewed_{};  // when the last successful write began
};

}  // namespace ouro::backup
