#include "api/backup/restore_conflicts.hpp"

#include "base/feature.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

/// NAME if the entry reads "restore NAME has locked ...", and otherwise empty.
std::string_view locking_restore(const cluster::AuditEntry& entry) {
  constexpr std::string_view before = "restore ", after = " has locked ";
  constexpr std::size_t digits = 16;
  const std::string_view what = entry.what;
  const bool locks = what.starts_with(before) && what.size() > before.size() + digits &&
                     what.substr(before.size() + digits).starts_with(after);
  return locks ? what.substr(before.size(), digits) : std::string_view();
}

}  // namespace

std::optional<LastRestore> last_restore(const cluster::State& state) {
  if (!supports(state.feature_level, Feature::bucket_replacement)) return std::nullopt;
  for (auto entry = state.audit.rbegin(); entry != state.audit.rend(); ++entry)
    if (const std::string_view name = locking_restore(*entry); !name.empty())
      return LastRestore{std::string(name), entry->epoch, entry->origin.wall_us};
  if (state.audit.size() < cluster::StateLimits::audit) return std::nullopt;
  // Taking a lock also fences every arc.
  const cluster::AuditEntry& oldest = state.audit.front();
  return LastRestore{"", std::min(oldest.epoch, std::ranges::min(state.changed_at)),
                     oldest.origin.wall_us};
}

std::optional<Problem> problem_with_restore_since(const cluster::State& state, Epoch epoch) {
  const std::optional<LastRestore> last = last_restore(state);
  if (!last || last->epoch <= epoch) return std::nullopt;
  return Problem(
      409, "restore_conflict",
      (last->name.empty() ? "a restore may have begun" : "restore " + last->name + " began") +
          " during the backup; repeat the backup when the restore has finished");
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
  const auto is_own = [&name](const auto& entry) { return locking_restore(entry) == name; };
  if (std::ranges::none_of(state.audit, is_own)) {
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
