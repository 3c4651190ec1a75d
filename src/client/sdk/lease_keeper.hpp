// The state and the renewal of a lease, for Lease and Lock.
#pragma once

#include "client/sdk/process_local.hpp"
#include "client/sdk/retry.hpp"

#include <ouro/sdk/lease.hpp>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

namespace ouro::sdk {

class Transport;

/// Valid for one TTL from when the last successful renewal was sent. Once invalid, it stays so and
/// is no longer renewed. In a child process it is invalid, and revokes nothing. Thread-safe, except
/// for revoke().
class LeaseKeeper {
 public:
  static Outcome<std::shared_ptr<LeaseKeeper>> grant(const std::shared_ptr<Transport>& transport,
                                                     const std::string& bucket,
                                                     const LeaseOptions& options);

  LeaseKeeper(std::shared_ptr<Transport> transport, const std::string& bucket, std::string id,
              const LeaseOptions& options, TimePoint granted);
  ~LeaseKeeper();
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;

  const std::string& id() const { return id_; }
  /// Pinned to the cluster that granted the lease. Another one issues the same ids and tokens.
  const std::shared_ptr<Transport>& transport() const { return transport_; }
  bool valid() const { return !wait_until_invalid(Milliseconds()); }
  /// Returns true as soon as the lease is invalid, or false after `wait`.
  bool wait_until_invalid(Milliseconds wait) const;
  /// Fails with lease_not_found if the lease is invalid.
  Outcome<void> renew();
  /// Makes the lease invalid, without a request to the cluster, and logs why.
  void abandon(std::string_view reason);
  /// Makes the lease invalid and ends it in the cluster. Only the first call sends a request.
  Outcome<void> revoke();

 private:
  /// Returns false if it had been called before.
  bool invalidate();
  /// Returns when the renewal was sent.
  Outcome<TimePoint> send_renewal(Milliseconds timeout);
  void keep_renewing(TimePoint granted);

  const OwningProcess owner_{};
  const std::shared_ptr<Transport> transport_;
  const std::string id_;
  const std::string target_;
  const Milliseconds ttl_;
  mutable std::mutex mutex_;
  mutable std::condition_variable invalidated_;
  TimePoint valid_until_;  // guarded by mutex_
  std::optional<Outcome<void>> revoked_;
  std::thread renewer_;  // last: it uses all the above
};

}  // namespace ouro::sdk
