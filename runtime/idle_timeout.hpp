// The rule behind Message::idle_timeout, shared by the real transport and the simulated one.
#pragma once

#include "runtime/clock.hpp"

#include <cstdint>

namespace ouro {

/// How far the traffic on a dialled connection has come. Stream numbers grow with each request.
struct ConnectionProgress {
  std::uint64_t delivered = 0;      ///< Bytes that the peer's host has acknowledged.
  std::uint64_t received = 0;       ///< Bytes of responses, incomplete ones included.
  std::uint64_t last_request = 0;   ///< The highest stream number sent.
  std::uint64_t last_response = 0;  ///< The highest stream number responded to.
};

/// Decides from periodic samples of a connection when one call on it has timed out. Pure.
///
/// The peer's time starts when the request has been delivered or has stopped moving. Once that
/// time is over, the response may still be queued behind others, so the call lasts while responses
/// arrive. A response to a request that was sent after that point proves that it was not queued.
class IdleTimeout {
 public:
  static constexpr unsigned samples_per_timeout = 8;

  /// `request_end` is the offset after the request in the connection's byte stream.
  IdleTimeout(Duration timeout, std::uint64_t request_end)
      : interval_(timeout / samples_per_timeout), request_end_(request_end) {}

  [[nodiscard]] Duration interval() const { return interval_; }

  /// Takes a sample; call it once per interval(). It counts samples instead of time, so that a
  /// pause of this process is not mistaken for silence.
  [[nodiscard]] bool expired(const ConnectionProgress& progress);

 private:
  Duration interval_;
  std::uint64_t request_end_;
  std::uint64_t delivered_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t fence_ = 0;  // the last request sent within the peer's time
  unsigned since_delivered_ = 0;
  unsigned since_received_ = 0;
};

}  // namespace ouro
