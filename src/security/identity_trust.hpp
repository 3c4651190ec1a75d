// The identity settings and the issuers' keys that all event loops of a node share.
#pragma once

#include "base/published.hpp"
#include "runtime/clock.hpp"
#include "security/identity_settings.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace ouro::security {

struct Jwk;

/// The least time between two loads of a key set that tokens cause. A failed load is repeated after
/// this time at the latest.
inline constexpr Duration jwks_reload_interval = std::chrono::seconds(5);

/// The keys of one issuer.
struct KeySet {
  std::shared_ptr<const std::vector<Jwk>> keys{};  ///< Null: none were loaded yet.
  Instant attempted = Instant::min();  ///< When the last finished attempt to load them began.
  std::string problem{};               ///< Why it failed; empty if it succeeded.
};

/// Immutable.
struct Trust {
  IdentitySettings settings{};
  std::vector<KeySet> key_sets{};  ///< One for each of `settings.issuers`.
  /// Rises when the settings or keys may have changed. What was verified before must be again.
  std::uint64_t version = 0;
  /// Since the node started, it has not had the keys of all its issuers.
  bool awaits_keys = false;

  /// The problems of all key sets; empty if there is none.
  std::string problems() const;
};

/// Thread-safe. JwksKeeper is the only publisher. Issuers are numbered as in the settings.
class IdentityTrust {
 public:
  IdentityTrust() { publish({}); }

  std::shared_ptr<const Trust> current() const { return trust_.share(); }
  /// Trust::version, without the cost of current().
  std::uint64_t version() const { return version_.load(); }
  void publish(Trust trust);

  /// Has the issuer's keys loaded again soon.
  void request_reload(std::size_t issuer) { reload_requested_.at(issuer) = true; }
  bool take_request(std::size_t issuer) { return reload_requested_.at(issuer).exchange(false); }

  /// When a token first asked for the unknown key that `digest` stands for. A key counts as new
  /// again after a minute, and after more than 1,024 others.
  Instant first_missed(const std::string& digest, Instant now);

 private:
  Published<Trust> trust_;
  std::atomic<std::uint64_t> version_{0};
  std::array<std::atomic<bool>, jwt_issuers_max> reload_requested_{};
  std::mutex missed_mutex_;
  std::map<std::string, Instant> missed_;
};

}  // namespace ouro::security
