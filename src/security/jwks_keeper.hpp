// Loads the JWT issuer's keys, and keeps them current.
#pragma once

#include "base/lane.hpp"
#include "runtime/nursery.hpp"
#include "runtime/task.hpp"
#include "security/identity_trust.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace ouro::security {

/// Loads the key set at the source's interval, and sooner on request or after a failure. If that
/// fails, the previous keys stay in use. Only a new issuer or location discards them.
///
/// For use on its loop only. Borrows its parts; close() it before destroying it.
class JwksKeeper {
 public:
  struct Parts {
    IdentityTrust& trust;
    Clock& clock;
    std::function<std::unique_ptr<Lane>()> make_lane;  ///< Called once there is an issuer.
    /// Called when the keys or the problem have changed.
    std::function<void(const Trust&)> changed;
  };
  JwksKeeper(const asio::any_io_executor& executor, Parts parts);

  /// Applies the settings, and loads the keys again in the background.
  void configure(IdentitySettings settings);
  /// Waits, for a second at most, until the keys were loaded or that has failed.
  Task<void> settle();
  /// Waits for a load that is under way.
  Task<void> close();

 private:
  Task<void> run();
  Task<void> load();
  void adopt(const Result<std::string>& text);

  Parts parts_;
  Trust trust_;                      // as last published
  std::optional<std::string> text_;  // of trust_.keys
  std::uint64_t source_ = 0;         // counts the changes of issuer and location
  Instant due_ = Instant::max();
  bool closing_ = false;
  std::unique_ptr<Timer> timer_;
  std::unique_ptr<Lane> lane_;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::security
