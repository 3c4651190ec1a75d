// Follows the changes of a strong bucket for one client.
#pragma once

#include "strong/service.hpp"
#include "strong/service/subscription.hpp"

#include <memory>
#include <string>

namespace ouro::strong {

/// As Service::watch().
Task<Outcome<std::unique_ptr<Feed>>> open_feed(Subscriptions& subscriptions, BucketRoute route,
                                               Watch watch, Instant deadline);

}  // namespace ouro::strong
