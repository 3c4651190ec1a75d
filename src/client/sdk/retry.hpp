// The retry policy: what a failed attempt means, and how long to pause before the next one.
#pragma once

#include "base/result.hpp"

#include <ouro/sdk/outcome.hpp>

#include <chrono>
#include <cstdint>
#include <string>

namespace ouro::sdk {

using Milliseconds = std::chrono::milliseconds;
using TimePoint = std::chrono::steady_clock::time_point;

/// An error document of the REST API. `code` is empty if the response was none, as from a proxy.
struct ErrorDocument {
  unsigned status = 0;
  std::string code{};
  std::string detail{};
  bool retryable = false;
  bool indeterminate = false;
  std::uint64_t birth = 0;
};

struct FailedAttempt {
  enum class Retry : std::uint8_t {
    never,
    elsewhere,  ///< This node will keep refusing, but another one may not.
    later,
  };

  Failure failure{};  ///< Its kind is that of this attempt alone, taken as a write.
  Retry retry = Retry::never;
  std::uint64_t birth = 0;  ///< That attempt_too_old offers for a new key; otherwise 0.
};

FailedAttempt classify(const ErrorDocument& document);
/// For an error of net::HttpClient.
FailedAttempt classify(const Error& error);

/// The node may be cut off, so other connections to it are likely to fail as well.
bool suggests_cut_off(const Failure& failure);

/// Whether to retry on a new connection, which a load balancer can give to another node. Overload
/// passes, and handshakes would add to it. But a node can stay at its limit of long polls.
bool needs_reconnect(const Failure& failure, bool long_poll);

/// Whether requests should be routed around the node for a while. Not after contention or overload,
/// because another node would only forward them to the same replicas.
bool suspends_node(const Failure& failure, bool long_poll);

/// The upper bound of the pause after `failures` failures in a row: 20 ms, doubling up to 1 s.
Milliseconds backoff_limit(unsigned failures);

/// The time for an attempt that routing sends past the node in use, so that a member that hangs
/// leaves time for that node. The read of a key is cheap to repeat, and gives up sooner.
Milliseconds routed_attempt_limit(Milliseconds call_timeout, bool reads_key,
                                  Milliseconds round_trip);

/// A failure that the client finds before it sends anything.
Failure invalid_call(std::string message);

}  // namespace ouro::sdk
