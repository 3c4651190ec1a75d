// What the report of the backup follower says about a cluster. Pure code.
#pragma once

#include "cluster/state/state.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

namespace ouro::cluster {

/// The alert OuroBackupFollowerLags has the same threshold.
constexpr std::chrono::seconds follower_lag_max = std::chrono::minutes(5);

/// Null unless the follower has reported the bucket's current generation.
inline const FollowedBucket* followed_bucket(const State& state, const std::string& name) {
  if (!state.follower) return nullptr;
  const auto found = state.follower->buckets.find(name);
  if (found == state.follower->buckets.end()) return nullptr;
  return found->second.generation == bucket(state, name).generation ? &found->second : nullptr;
}

/// Zero if another clock has dated `time_us` after `now_us`.
inline std::chrono::seconds seconds_since(std::uint64_t time_us, std::uint64_t now_us) {
  return std::chrono::seconds((now_us - std::min(now_us, time_us)) / 1'000'000);
}

/// Whether a drop, a truncation or a replacement may be waiting for the follower's next report.
inline bool awaits_follower(const State& state, std::uint64_t now_us) {
  // A restore waits only at its start, and can hold its locks for hours.
  constexpr std::chrono::seconds restore_start{30};
  const auto is_followed = [&state](const auto& entry) {
    return followed_bucket(state, entry.first) != nullptr;
  };
  return std::ranges::any_of(state.held, is_followed) ||
         (!state.restores.empty() &&
          seconds_since(state.restores.back().wall_us, now_us) < restore_start &&
          std::any_of(state.restore_locks.begin(), state.restore_locks.end(), is_followed));
}

/// The slowest bucket's newest restorable time, or the time of the report if that is earlier.
inline std::uint64_t followed_until(const FollowerRecord& follower) {
  std::uint64_t oldest = follower.reported_us;
  for (const auto& [name, followed] : follower.buckets)
    oldest = std::min(oldest, followed.latest_us);
  return oldest;
}

inline std::chrono::seconds follower_lag(const FollowerRecord& follower, std::uint64_t now_us) {
  return seconds_since(followed_until(follower), now_us);
}

}  // namespace ouro::cluster
