// A lease that a background thread keeps alive.
#pragma once

#include "client/sdk/retry.hpp"

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

namespace ouro::sdk {

class Transport;

/// Valid for one TTL from when the last successful renewal was sent. Once invalid, it stays so and
/// is no longer renewed. Thread-safe, except for revoke().
class Lease {
 public:
  static Outcome<std::shared_ptr<Lease>> grant(const std::shared_ptr<Transport>& transport,
                                               const std::string& bucket, std::chrono::seconds ttl);

  Lease(std::shared_ptr<Transport> transport, const std::string& bucket, std::string id,
        Milliseconds ttl, TimePoint granted);
  ~Lease();
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  const std::string& id() const { return id_; }
  bool valid() const;
  /// Returns true as soon as the lease is invalid, or false after `wait`.
  bool wait_until_invalid(Milliseconds wait) const;
  /// Makes the lease invalid, without telling the cluster.
  void abandon();
  /// Abandons the lease and ends it in the cluster. Only the first call sends a request.
  Outcome<void> revoke();

 private:
  void keep_renewing(TimePoint granted);

  const std::shared_ptr<Transport> transport_;
  const std::string id_;
  const std::string target_;
  const Milliseconds ttl_;
  mutable std::mutex mutex_;
  mutable std::condition_variable abandoned_;
  TimePoint valid_until_;  // guarded by mutex_
  Outcome<void> revoked_;
  std::thread renewer_;  // last: it uses all the above
};

}  // namespace ouro::sdk
