#include "api/backup/restore_conflicts.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {

std::optional<Problem> problem_with_restore_since(const cluster::State& state, Epoch epoch) {
  if (state.restores.empty() || state.restores.back().epoch <= epoch) return std::nullopt;
  return Problem(409, "restore_conflict",
                 "restore " + cluster::restore_name(state.restores.back().restore) +
                     " began during the backup; repeat the backup when the restore has finished");
}

std::optional<Problem> problem_with_restore_lock(const cluster::State& state, std::uint64_t restore,
                                                 const std::string& bucket,
                                                 std::optional<std::string_view> key) {
  std::uint64_t holder = 0;
  if (const auto locks = state.restore_locks.find(bucket); locks != state.restore_locks.end())
    for (const cluster::RestoreLock& lock : locks->second)
      if (key ? key->starts_with(lock.prefix) : lock.restore == restore) holder = lock.restore;
  if (holder == restore) return std::nullopt;
  const std::string name = cluster::restore_name(restore);
  if (std::ranges::count(state.restores, restore, &cluster::RestoreRecord::restore) == 0) {
    Problem unknown(409, "stale_epoch",
                    "this node knows no lock of restore " + name + " on these keys");
    unknown.retryable = true;
    return unknown;
  }
  return Problem(409, "restore_conflict",
                 "restore " + name + " does not hold the lock of these keys: " +
                     (holder == 0 ? "it was abandoned, or another restore took them over"
                                  : "restore " + cluster::restore_name(holder) + " holds it"));
}

}  // namespace ouro::api
