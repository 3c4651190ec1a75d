#include "runtime/link_window.hpp"

#include "base/check.hpp"

#include <algorithm>

namespace ouro {
namespace {

/// The time of fewer bytes says little about the bandwidth.
constexpr std::size_t rate_sample_min = std::size_t{32} << 10;
/// A traffic shaper lets a short burst pass at any rate.
constexpr int window_growth_max = 8;
/// Limits the backlog on a link that narrows suddenly. Distance adds to it.
constexpr std::size_t nearby_window_max = std::size_t{4} << 20;
constexpr std::size_t link_bytes_per_ms_max = std::size_t{1} << 20;
/// The horizon then exceeds every round trip at which a leader can be elected.
constexpr Duration base_round_trip_max = std::chrono::milliseconds(500);

std::size_t bytes_in(Duration time, std::size_t bytes, Duration per) {
  return static_cast<std::size_t>(static_cast<double>(bytes) *
                                  (std::chrono::duration<double>(time) / per));
}

}  // namespace

// A part of the oldest message has crossed already. Without that, the link would idle for a round
// trip after each message that is larger than the window.
std::size_t LinkWindow::room(Instant now) const {
  std::size_t allowed = std::max(capacity_, window_min);
  if (!messages_.empty())
    allowed +=
        std::min(messages_.front().bytes, bytes_in(now - front_since_, capacity_, horizon()));
  return allowed - std::min(allowed, in_flight_);
}

std::uint64_t LinkWindow::sent(std::size_t bytes, Instant now) {
  if (messages_.empty()) front_since_ = now;
  in_flight_ += bytes;
  messages_.push_back({++count_, now, bytes, in_flight_, front_since_});
  return count_;
}

void LinkWindow::ended(std::uint64_t number, bool acknowledged, Instant now) {
  const auto found = std::ranges::find(messages_, number, &Sent::number);
  check(found != messages_.end());
  const Sent message = *found;
  if (found == messages_.begin()) front_since_ = now;
  messages_.erase(found);
  in_flight_ -= message.bytes;
  if (!acknowledged) return;
  const Duration round_trip = now - message.at;
  if (message.total < rate_sample_min) return probed(round_trip);
  const Duration taken = std::max(now - message.since, horizon() / window_growth_max);
  const std::size_t measured = std::min(
      bytes_in(horizon(), message.total, taken),
      nearby_window_max + bytes_in(base_, link_bytes_per_ms_max, std::chrono::milliseconds(1)));
  // Without a queue, the link may be able to carry more than it was given.
  capacity_ = round_trip > horizon() ? measured : std::max(capacity_, measured);
}

// An average, unlike a minimum, includes the time for which busy nodes wait for a CPU.
void LinkWindow::probed(Duration round_trip) {
  base_ = std::min((7 * base_ + round_trip) / 8, base_round_trip_max);
}

}  // namespace ouro
