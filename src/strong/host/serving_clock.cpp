#include "strong/host/serving_clock.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::strong {
namespace {

/// Five heartbeats. It must also exceed their interval to a congested peer (host.cpp).
constexpr Duration contact_lifetime = std::chrono::milliseconds(500);
/// Five ticks.
constexpr Duration tick_gap_max = std::chrono::milliseconds(250);

}  // namespace

void ServingClock::tick(Instant now, NodeId self, NodeId leader,
                        const std::vector<NodeId>& voters) {
  served_ = served(now);
  ticked_ = now;
  std::erase_if(heard_, [now](const auto& each) { return now - each.second > contact_lifetime; });
  const auto in_contact = [&](NodeId node) { return node == self || heard_.contains(node); };
  serving_ = leader == self ? 2 * std::ranges::count_if(voters, in_contact) > std::ssize(voters)
                            : heard_.contains(leader);
}

void ServingClock::written(Instant now) {
  written_ = now;
  served_at_write_ = served(now);
}

Duration ServingClock::served(Instant now) const {
  return served_ + (serving_ ? std::min(now - ticked_, tick_gap_max) : Duration::zero());
}

}  // namespace ouro::strong
