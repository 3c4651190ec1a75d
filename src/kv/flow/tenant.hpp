// What admission control counts for each tenant.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace ouro::kv {

/// The work of requests in progress that were admitted in one generation, and in the one before.
struct RecentWork {
  std::uint64_t generation = 0;
  std::size_t current = 0, previous = 0;
};

/// A user, or a bucket for requests without one, on one event loop.
struct Tenant {
  std::size_t inside = 0;            ///< Requests that wait or are in progress.
  std::size_t memory = 0;            ///< Of those in progress.
  std::array<RecentWork, 2> work{};  ///< Of its light requests, and of its heavy ones.
};

}  // namespace ouro::kv
