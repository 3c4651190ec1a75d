// A scoped distributed lock in a strong bucket.
#pragma once

#include <ouro/sdk/bucket.hpp>
#include <ouro/sdk/outcome.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::sdk {

struct LockOptions {
  /// How long the lock outlives a holder that has crashed.
  std::chrono::seconds ttl{10};
  /// How long to queue for a held lock before failing with lock_held. Absent: indefinitely.
  std::optional<std::chrono::seconds> wait{};
};

/// Holds a lock under a lease of its own, which a background thread renews. The destructor releases
/// it. The const members are safe to use from any thread; a moved-from Lock can only be destroyed.
///
/// In a child process, it is not held and release() does nothing, but fenced() works while the
/// parent holds the lock.
class Lock {
 public:
  /// `name` has 1 to 255 letters, digits and characters of "._-/:". After a failure of either kind,
  /// the lease is revoked or left to expire.
  [[nodiscard]] static Outcome<Lock> acquire(const Bucket& bucket, const std::string& name,
                                             const LockOptions& options = {});

  Lock(Lock&&) noexcept = default;
  Lock& operator=(Lock&&) = delete;
  ~Lock();

  /// The lock's bucket. Its writes fail with `fenced` unless the lock is held when they apply.
  const Bucket& fenced() const { return fenced_; }

  /// Rises with every holder and compares as text, so other systems can fence with it too.
  const std::string& token() const { return fenced_.fence_.token; }
  /// For WriteOptions::lease: such keys are deleted when the lock ends.
  const std::string& lease() const;

  /// False for good once the lease is revoked, a write is fenced, or one TTL has passed since the
  /// last successful renewal was sent.
  bool held() const;
  /// Blocks until the lock is lost, which returns true, or `wait` has passed.
  bool wait_until_lost(std::chrono::milliseconds wait) const;

  /// Stops renewing and revokes the lease. If that fails, the lock ends within its TTL.
  Outcome<void> release();

 private:
  explicit Lock(Bucket fenced) : fenced_(std::move(fenced)) {}

  Bucket fenced_;
};

}  // namespace ouro::sdk
