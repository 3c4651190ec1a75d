// What a backup operation needs from the process that runs it.
#pragma once

#include "base/random.hpp"
#include "base/result.hpp"
#include "runtime/clock.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace ouro::backup {

/// All functions are thread-safe, next() included, which must be fit for secrets.
class Environment : public Random {
 public:
  /// Time since some fixed moment. It never goes back, and it counts time in suspension.
  virtual Duration elapsed() = 0;
  /// This machine's clock, which may be wrong.
  virtual WallTime wall() const = 0;
  virtual void wait(Duration time) = 0;
  /// Whether the user has asked the operation to stop.
  virtual bool interrupted() = 0;

  /// A warning or a notice for the user.
  virtual void notify(const std::string& message) = 0;
  /// `done` of an estimated `total` bytes of a phase.
  virtual void progress(const char* phase, std::uint64_t done, std::uint64_t total) = 0;
};

inline Error interruption() { return {ErrorCode::closed, "interrupted"}; }

/// Whether the same request may succeed later.
inline bool is_transient(const Error& error) {
  return error.code == ErrorCode::unreachable || error.code == ErrorCode::connection_lost ||
         error.code == ErrorCode::timeout || error.code == ErrorCode::busy;
}

/// Calls `attempt` until it succeeds or fails for good: at most 8 times, with exponential backoff
/// and jitter that add up to at most 26 seconds.
template <class Attempt>
auto with_retries(Environment& environment, const Attempt& attempt) -> decltype(attempt()) {
  constexpr int attempts_max = 8;
  Duration pause = std::chrono::milliseconds(200);
  for (int count = 1;; ++count, pause *= 2) {
    auto result = attempt();
    if (result || !is_transient(result.error()) || count == attempts_max) return result;
    if (environment.interrupted()) return interruption();
    const auto jitter = environment.below(static_cast<std::uint64_t>(pause.count() / 2));
    environment.wait(pause - Duration(jitter));
  }
}

}  // namespace ouro::backup
