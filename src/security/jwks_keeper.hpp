// Loads the keys of the JWT issuers, and keeps them current.
#pragma once

#include "base/lane.hpp"
#include "runtime/task.hpp"
#include "runtime/worker.hpp"
#include "security/identity_trust.hpp"
#include "security/jwks_cache.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::security {

inline constexpr const char* jwks_lane_name = "jwks";

/// Loads each key set at its source's interval, and sooner on request or after a failure. If that
/// fails, the previous keys stay in use, or after a start those in the cache. Only a new issuer or
/// location discards them. Each issuer has a lane, so that one that hangs delays no other.
///
/// For use on its loop only. Borrows its parts; close() it before destroying it.
class JwksKeeper {
 public:
  struct Parts {
    IdentityTrust& trust;
    Clock& clock;
    JwksCache cache;
    std::function<std::unique_ptr<Lane>()> make_lane;  ///< Called once for each issuer.
    /// Called when the keys or the problem have changed.
    std::function<void(const IssuerSettings&, const KeySet&)> changed;
    std::function<void(const Error&)> cannot_store;  ///< Called for the first of several failures.
  };
  JwksKeeper(Loop& loop, Parts parts);

  /// Applies the settings, and loads the keys again in the background.
  void configure(IdentitySettings settings);
  /// Waits, for a second at most, until all keys were loaded or that has failed.
  Task<void> settle();
  /// Waits for the loads that are under way.
  Task<void> close();

 private:
  /// The private state of one issuer's key set.
  struct Source {
    std::uint64_t id = 0;               // changes with the issuer or the location
    std::optional<std::string> text{};  // of its keys
    Instant due = Instant::max();
    Instant next_request = Instant::min();  // the earliest load that a token can cause
    bool requested = false;
    Instant next_store = Instant::min();  // of an unchanged text, to renew its date
    bool store_failed = false;
  };
  struct Loader {
    std::unique_ptr<Worker> worker;
    std::unique_ptr<Lane> lane;
  };
  struct Job;
  struct Outcome;

  Task<WorkerStep> step(std::size_t issuer);
  bool is_due(std::size_t issuer, Instant now);
  Task<void> load(std::size_t issuer);
  static Outcome perform(const Job& job);
  void adopt(std::size_t issuer, Instant began, Outcome outcome);
  void publish();

  Loop& loop_;
  Parts parts_;
  Trust trust_;                  // as last published
  std::vector<Source> sources_;  // by issuer
  std::vector<Loader> loaders_;  // by issuer; never shrinks
  std::uint64_t last_source_ = 0;
  bool closing_ = false;
};

}  // namespace ouro::security
