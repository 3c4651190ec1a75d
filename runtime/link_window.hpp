// Decides how many unacknowledged bytes a loop may have on its way to one peer.
#pragma once

#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>

namespace ouro {

/// The window is what the link delivers in two base round trips and `queueing_target`, like that of
/// BBR (Cardwell et al. 2016). Peers acknowledge on receipt, so their disks do not affect it. Pure.
class LinkWindow {
 public:
  static constexpr Duration queueing_target = std::chrono::milliseconds(250);
  static constexpr std::size_t window_min = std::size_t{256} << 10;

  /// While this is not 0, a message of any size may be sent.
  std::size_t room(Instant now) const;
  bool is_idle() const { return messages_.empty(); }
  std::size_t in_flight() const { return in_flight_; }
  /// Returns the number with which ended() must be called once.
  std::uint64_t sent(std::size_t bytes, Instant now);
  void ended(std::uint64_t number, bool acknowledged, Instant now);
  /// Takes the round trip of a small message that did not wait behind those in flight.
  void probed(Duration round_trip);

 private:
  struct Sent {
    std::uint64_t number = 0;
    Instant at{};
    std::size_t bytes = 0;
    /// By its acknowledgment, the link has delivered `total` bytes from `since` on.
    std::size_t total = 0;
    Instant since{};
  };

  Duration horizon() const { return 2 * base_ + queueing_target; }

  std::deque<Sent> messages_;
  std::uint64_t count_ = 0;
  std::size_t in_flight_ = 0;
  std::size_t capacity_ = 2 * window_min;  // bytes per horizon()
  Duration base_{};
  Instant front_since_{};  // when the oldest message in flight became the oldest
};

}  // namespace ouro
