#include "kv/model/cluster_clock.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>

namespace ouro::kv {
namespace {

/// Estimates are renewed every second, so an older one means that the process was paused.
constexpr Duration estimate_lifetime = std::chrono::seconds(5);
constexpr Duration confirm_poll_interval = std::chrono::milliseconds(5);

}  // namespace

TimeSpan ClusterClock::span() const {
  const WallTime wall = local_.wall();
  return estimates_.read()->span(wall, local_.now());
}

ClusterClock::Reading ClusterClock::read() const {
  const WallTime wall = local_.wall();
  const Instant instant = local_.now();
  const auto estimate = estimates_.read();
  const bool in_doubt = estimate->stepped(wall, instant) ||
                        instant - estimate->at > estimate_lifetime ||
                        std::ranges::any_of(estimate->awaited,
                                            [this](NodeId node) { return peers_.reachable(node); });
  return {estimate->span(wall, instant), in_doubt};
}

Task<void> ClusterClock::confirm(Instant deadline) {
  const Instant began = now();
  if (deadline <= began) co_return;
  const Instant until = began + std::min(confirm_within, (deadline - began) / 2);
  while (in_doubt() && now() < until)
    co_await sleep_until(local_, std::min(until, now() + confirm_poll_interval));
}

}  // namespace ouro::kv
