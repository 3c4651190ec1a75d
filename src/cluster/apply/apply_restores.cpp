// The locks of restores, and the replacement of a locked bucket.
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/rules.hpp"

#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::apply_parts {

Result<Applied> carry_out(State& state, const BeginRestore& restore, const Origin& origin) {
  if (restore.restore == 0 || restore.buckets.empty() ||
      restore.buckets.size() > restore_lock_buckets_max ||
      restore.prefix.size() > restore_prefix_bytes_max)
    return invalid("a restore needs an id other than 0, 1 to " +
                   std::to_string(restore_lock_buckets_max) + " buckets, and a prefix of at most " +
                   std::to_string(restore_prefix_bytes_max) + " bytes");
  ChunkedMap<std::vector<RestoreLock>> all = state.restore_locks;
  bool changed = false;
  for (const std::string& name : restore.buckets) {
    if (const Status checked = check_bucket_name(name); !checked) return checked.error();
    if (const Status allowed = check_unprotected(state, name, restore.prefix); !allowed)
      return allowed.error();
    std::vector<RestoreLock>& locks = all[name];
    const std::vector<RestoreLock> before = locks;
    std::erase_if(locks,
                  [&](const RestoreLock& lock) { return lock.prefix.starts_with(restore.prefix); });
    locks.push_back({restore.restore, restore.prefix});
    if (locks.size() > restore_locks_per_bucket_max || all.size() > StateLimits::bucket_names)
      return refuse(ErrorCode::busy, "too many restores are unfinished to lock bucket " + name +
                                         ": finish or abandon some");
    changed = changed || locks != before;
  }
  const std::size_t count = restore.buckets.size();
  const std::string what =
      "restore " + restore_name(restore.restore) + " has locked " +
      (count == 1 ? "bucket " + restore.buckets.front() : std::to_string(count) + " buckets");
  if (!changed) return already(state, what);

  begin(state);
  state.restore_locks = std::move(all);
  state.restores.push_back({restore.restore, state.epoch, origin.wall_us});
  if (state.restores.size() > StateLimits::restores) state.restores.pop_front();
  fence_all(state);  // replicas reject the requests of nodes that do not know the locks
  Applied applied = told(state, origin, what);
  applied.change_ended = settle(state);
  return applied;
}

Result<Applied> carry_out(State& state, const EndRestore& restore, const Origin& origin) {
  ChunkedMap<std::vector<RestoreLock>> rest;
  std::size_t removed = 0;
  for (const auto& [name, locks] : state.restore_locks)
    for (const RestoreLock& lock : locks) {
      if (lock.restore == restore.restore)
        ++removed;
      else
        rest[name].push_back(lock);
    }
  const std::string what = "restore " + restore_name(restore.restore) + " has ended";
  if (removed == 0) return already(state, what);

  begin(state);
  state.restore_locks = std::move(rest);
  return told(state, origin, what);
}

Result<Applied> carry_out(State& state, const ReplaceBucket& replace, const Origin& origin) {
  if (const Status locked = check_restore_lock(state, replace.name, replace.restore); !locked)
    return locked.error();
  if (!state.strong.contains(replace.name) && replace.properties.conflicts == Conflicts::strong)
    return refuse(ErrorCode::busy, "bucket " + replace.name + " is not strong any more: try again");
  return replace_locked_bucket(state, replace, origin);
}

Result<Applied> replace_locked_bucket(State& state, const ReplaceBucket& replace,
                                      const Origin& origin) {
  if (state.strong.contains(replace.name)) return replace_strong_bucket(state, replace, origin);
  State next = state;
  begin(next);
  if (const Status installed = install_successor(next, replace.name, replace.properties);
      !installed)
    return installed.error();
  state = std::move(next);
  Applied applied = told(state, origin, "bucket " + replace.name + " was replaced");
  applied.change_ended = settle(state);
  return applied;
}

}  // namespace ouro::cluster::apply_parts
