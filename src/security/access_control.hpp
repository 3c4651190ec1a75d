// What all event loops of a node share for access control.
#pragma once

#include "base/counters.hpp"
#include "base/published.hpp"
#include "cluster/administration.hpp"
#include "runtime/clock.hpp"
#include "security/audit_trail.hpp"
#include "security/identity_trust.hpp"
#include "security/rate_limiter.hpp"
#include "security/settings.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace ouro::security {

/// Whether a node may decide by the grants that it has.
enum class Freshness : std::uint8_t {
  current,
  loading,  ///< Since its start the node has known that newer grants exist, and lacks them.
  stale,    ///< The last confirmation is older than AccessControl::max_staleness().
};

enum class RateUnit : std::uint8_t { requests, bytes };

struct AccessCounters {
  Counter unauthenticated;  ///< Responses with status 401.
  Counter forbidden;        ///< Requests and operations that were denied with 403.
  Counter rate_limited;
  Counter unavailable;   ///< Refused because the grants were not current.
  HotCounter anonymous;  ///< Served without credentials in permissive mode.
  Counter interrupted;   ///< Streams and waits that ended because access was lost.
};

/// Thread-safe. Borrows its parts; the lane must be destroyed before this object.
class AccessControl {
 public:
  struct Parts {
    const cluster::Administration& administration;
    NodeId self{};
    FileSystem& files;
    Lane& audit_lane;
  };
  AccessControl(Parts parts, AccessSettings settings);

  void configure(AccessSettings settings);
  AuthMode mode() const { return mode_.load(std::memory_order_relaxed); }
  Published<AccessSettings>::Reading settings() const { return settings_.read(); }
  bool audits_data() const { return audits_data_.load(std::memory_order_relaxed); }

  /// The newest metadata that this node has applied.
  std::shared_ptr<const cluster::State> state() const { return parts_.administration.state(); }
  std::string node_name() const;

  bool loaded() const { return loaded_.load(std::memory_order_relaxed); }
  /// 0: none. Unless it is set, it is default_max_staleness where credentials are required, and
  /// none if awaits_staleness_choice().
  Duration max_staleness() const;
  /// The bound is not set, and the cluster has chosen to outlive a region, which one would undo.
  bool awaits_staleness_choice() const { return uses_default_bound() && outlives_region_; }
  Freshness freshness(Instant now) const;
  /// state() includes every change that was acknowledged anywhere before this time.
  Instant confirmed_at() const { return confirmed_at_.load(); }
  /// Has the keeper confirm the grants soon. Many requests share one confirmation.
  void request_confirmation();

  /// The limiter that all loops use for the user. A different rate starts a new one.
  std::shared_ptr<RateLimiter> limiter_for(const std::string& user, RateUnit unit,
                                           std::uint64_t per_second);

  IdentityTrust identity;

  // For AccessKeeper:
  /// `wake` is called on any thread after request_confirmation(). Set it before requests arrive.
  void on_request(std::function<void()> wake) { wake_ = std::move(wake); }
  bool take_request() { return requested_.exchange(false); }
  void set_loaded(bool loaded) { loaded_ = loaded; }
  void set_outlives_region(bool outlives) { outlives_region_ = outlives; }
  void confirm(Instant as_of);
  /// A confirmation of an earlier run. It is dated by the wall clock, so a set bound ignores it.
  void recall(Instant as_of) { recalled_at_ = as_of; }

  AuditTrail audit;
  AccessCounters counters;

 private:
  bool uses_default_bound() const { return !has_bound_ && mode() == AuthMode::required; }

  Parts parts_;
  Published<AccessSettings> settings_;
  std::atomic<AuthMode> mode_{AuthMode::off};
  std::atomic<bool> audits_data_{false};
  std::atomic<Duration> max_staleness_{Duration()};
  std::atomic<bool> has_bound_{false};  // max_staleness_ is set
  std::atomic<bool> outlives_region_{false};
  std::atomic<bool> loaded_{false};
  std::atomic<Instant> confirmed_at_{Instant::min()};
  std::atomic<Instant> recalled_at_{Instant::min()};
  std::atomic<bool> requested_{false};
  std::function<void()> wake_;
  std::mutex limiters_mutex_;
  std::map<std::string, std::map<RateUnit, std::shared_ptr<RateLimiter>>> limiters_;
};

}  // namespace ouro::security
