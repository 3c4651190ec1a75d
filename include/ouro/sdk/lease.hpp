// A scoped lease in a strong bucket.
#pragma once

#include <ouro/sdk/bucket.hpp>
#include <ouro/sdk/outcome.hpp>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace ouro::sdk {

struct LeaseOptions {
  /// The lease ends this long after its last renewal.
  std::chrono::seconds ttl{10};
  /// A background thread renews it. Otherwise, call Lease::renew().
  bool keep_alive = true;
};

/// Keys written with its id() as WriteOptions::lease are deleted when it ends. The destructor
/// revokes it. In a child process, it is not held and revoke() does nothing. The const members are
/// safe to use from any thread; a moved-from Lease can only be destroyed.
class Lease {
 public:
  [[nodiscard]] static Outcome<Lease> grant(const Bucket& bucket, const LeaseOptions& options = {});

  Lease(Lease&&) noexcept = default;
  Lease& operator=(Lease&&) = delete;
  ~Lease();

  const std::string& id() const;

  /// False for good once the lease is revoked, or one TTL has passed since the last successful
  /// renewal was sent.
  bool held() const;
  /// Blocks until the lease is lost, which returns true, or `wait` has passed.
  bool wait_until_lost(std::chrono::milliseconds wait) const;

  /// Starts the TTL again. Fails with lease_not_found if the lease is lost.
  [[nodiscard]] Outcome<void> renew() const;
  /// Stops renewing and ends the lease. If that fails, the lease ends within its TTL.
  Outcome<void> revoke();

 private:
  explicit Lease(std::shared_ptr<LeaseKeeper> keeper) : keeper_(std::move(keeper)) {}

  std::shared_ptr<LeaseKeeper> keeper_;
};

}  // namespace ouro::sdk
