// The identity settings and the issuer's keys that all event loops of a node share.
#pragma once

#include "base/published.hpp"
#include "runtime/clock.hpp"
#include "security/identity_settings.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::security {

struct Jwk;

/// A token with an unknown key has the key set loaded again, but not sooner than this after the
/// last attempt. A failed attempt is repeated after this time at the latest.
inline constexpr Duration jwks_reload_interval = std::chrono::seconds(5);

/// Immutable.
struct Trust {
  IdentitySettings settings{};
  std::shared_ptr<const std::vector<Jwk>> keys{};  ///< Null: none were loaded yet.
  /// Rises when the settings or keys may have changed. What was verified before must be again.
  std::uint64_t version = 0;
  Instant attempted = Instant::min();  ///< When the last attempt to load the keys ended.
  std::string problem{};               ///< Why it failed; empty if it succeeded.
};

/// Thread-safe. JwksKeeper is the only writer.
class IdentityTrust {
 public:
  IdentityTrust() { publish({}); }

  std::shared_ptr<const Trust> current() const { return trust_.share(); }
  /// Trust::version, without the cost of current().
  std::uint64_t version() const { return version_.load(); }
  void publish(Trust trust) {
    const std::uint64_t version = trust.version;
    trust_.publish(std::make_shared<const Trust>(std::move(trust)));
    version_ = version;
  }

  /// Has the keys loaded again soon.
  void request_reload() { reload_requested_ = true; }
  bool take_request() { return reload_requested_.exchange(false); }

 private:
  Published<Trust> trust_;
  std::atomic<std::uint64_t> version_{0};
  std::atomic<bool> reload_requested_{false};
};

}  // namespace ouro::security
