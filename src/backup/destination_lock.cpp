#include "backup/destination_lock.hpp"

#include "base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

namespace ouro::backup {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view shared_prefix = "locks/shared-";
constexpr std::string_view exclusive_prefix = "locks/exclusive-";
constexpr std::string_view follower_prefix = "locks/follower";  // then a founding id and '-'
constexpr int renewals_per_ttl = 12;
constexpr const char* lock_content = "A run of ouro backup holds this lock.\n";

/// The seconds in "locks/MODE-SECONDS-RANDOM"; nothing for another name.
std::optional<std::uint32_t> ttl_in_name(std::string_view name) {
  constexpr std::size_t random_size = 17;
  if (!name.starts_with(shared_prefix) && !name.starts_with(exclusive_prefix) &&
      !name.starts_with(follower_prefix))
    return std::nullopt;
  name.remove_prefix(name.find('-') + 1);
  if (name.size() < random_size) return std::nullopt;
  return parse_integer<std::uint32_t>(name.substr(0, name.size() - random_size));
}

bool locks_conflict(std::string_view a, std::string_view b) {
  if (a.starts_with(follower_prefix) || b.starts_with(follower_prefix))
    return a.substr(0, a.find('-')) == b.substr(0, b.find('-'));
  return a.starts_with(exclusive_prefix) || b.starts_with(exclusive_prefix);
}

Error lock_lapsed() {
  return {ErrorCode::closed,
          "the lock on the destination expired, because this run was paused or could not renew it; "
          "run the command again"};
}

Error lock_missing() {
  return {ErrorCode::closed,
          "this run's lock is missing, so the destination was replaced, mounted or unmounted, or "
          "the lock was deleted"};
}

}  // namespace

LockRivals find_rivals(const std::vector<StoredObject>& locks, const StoredObject& own) {
  constexpr WallTime second = 1'000'000;  // also the resolution of a store's timestamps
  LockRivals rivals;
  for (const StoredObject& lock : locks) {
    const std::optional<std::uint32_t> ttl = ttl_in_name(lock.name);
    if (!ttl || lock.name == own.name) continue;
    if (lock.modified + *ttl * second + second < own.modified)
      rivals.expired.push_back(lock);
    else if (locks_conflict(own.name, lock.name))
      rivals.live.push_back(lock);
  }
  return rivals;
}

Result<std::vector<StoredObject>> list_all(ObjectStore& store, Environment& environment,
                                           const std::string& folder) {
  std::vector<StoredObject> objects;
  std::string next;
  do {
    Result<ObjectListing> page =
        with_retries(environment, [&] { return store.list(folder, next); });
    if (!page) return page.error();
    std::ranges::move(page->objects, std::back_inserter(objects));
    next = std::move(page->next);
  } while (!next.empty());
  return objects;
}

Status DestinationLock::read_object() {
  const Result<std::string> object = store_.get(name_);
  if (object) return {};
  if (object.error().code != ErrorCode::not_found) return object.error();
  if (Status young = check_age(); !young) return young;
  missing_ = true;
  return lock_missing();
}

Status DestinationLock::write_object() {
  Status written = store_.put(name_, lock_content);
  // Prune must run on a full volume, where an empty file often still fits.
  if (!written && written.error().code == ErrorCode::no_space &&
      name_.starts_with(exclusive_prefix))
    return store_.put(name_, "");
  return written;
}

Status DestinationLock::renew_with_retries(const std::function<Status()>& write) {
  return with_retries(environment_, [&] {
    renewed_ = environment_.elapsed();
    return write();
  });
}

// Each request is retried by itself: a server may allow only one write a second to a name.
Status DestinationLock::create_object(bool& conditions_work) {
  const auto create = [this] { return store_.put_if_absent(name_, lock_content); };
  const Status created = renew_with_retries(create);
  Status probed = created;
  if (created) {
    probed = with_retries(environment_, create);
    if (!probed && probed.error().code == ErrorCode::exists) return {};
    if (probed) conditions_work = false;
  } else if (created.error().code == ErrorCode::exists) {
    // The name is rightly taken if an earlier attempt has created the object.
    const Result<std::string> stored =
        with_retries(environment_, [this] { return store_.get(name_); });
    probed = stored ? Status() : stored.error();
  }
  if (!probed && (is_transient(probed.error()) || environment_.interrupted())) return probed;
  if (!probed) conditions_work = false;
  // This fails too, unless the condition was the cause.
  return renew_with_retries([this] { return write_object(); });
}

Result<std::vector<StoredObject>> DestinationLock::try_acquire(bool* conditions_work) {
  const std::lock_guard guard(writing_);
  if (name_.empty()) name_ = fmt::format("{}{:06x}", stem_, ++attempts_ & 0xff'ffffU);
  const Status written = conditions_work != nullptr
                             ? create_object(*conditions_work)
                             : renew_with_retries([this] { return write_object(); });
  if (!written) return written.error();
  Result<std::vector<StoredObject>> locks = list_all(store_, environment_, "locks/");
  if (locks) {
    const auto own = std::ranges::find(*locks, name_, &StoredObject::name);
    if (own == locks->end()) {
      locks = Error{ErrorCode::io, "the destination does not list an object that was just written"};
    } else {
      acquired_at_ = own->modified;
      LockRivals rivals = find_rivals(*locks, *own);
      // This run's earlier locks remain if it may not delete, or if the share was not mounted.
      const auto is_own = [this](const StoredObject& lock) { return lock.name.starts_with(stem_); };
      std::ranges::copy_if(rivals.live, std::back_inserter(rivals.expired), is_own);
      std::erase_if(rivals.live, is_own);
      // If this fails, the next run tries again.
      for (const StoredObject& lock : rivals.expired)
        if (!store_.remove(lock.name)) break;
      locks = std::move(rivals.live);
    }
  }
  if (locks && locks->empty()) {
    lapsed_ = false;
    missing_ = false;
    held_ = true;
    return locks;
  }
  // It expires if this fails. A run that may not delete leaves one object, however long it waits.
  const Status removed = store_.remove(name_);
  if (removed || removed.error().code != ErrorCode::denied) name_.clear();
  return locks;
}

Status DestinationLock::acquire(LockMode mode) {
  return acquire_named(mode == LockMode::shared ? shared_prefix : exclusive_prefix, nullptr);
}

Result<bool> DestinationLock::acquire_and_probe(std::optional<std::uint64_t> founding) {
  const std::string prefix =
      founding ? fmt::format("{}{:016x}-", follower_prefix, *founding) : std::string(shared_prefix);
  bool conditions_work = true;
  if (const Status held = acquire_named(prefix, &conditions_work); !held) return held.error();
  return conditions_work;
}

Status DestinationLock::acquire_named(std::string_view prefix, bool* conditions_work) {
  constexpr std::size_t rivals_max = 100;
  std::map<std::string, WallTime> seen;
  std::unique_lock guard(writing_);
  if (!stem_.starts_with(prefix))
    stem_ = fmt::format("{}{}-{:010x}", prefix, ttl_.count(), environment_.next() >> 24U);
  name_.clear();  // the old name may still exist on a share that returns later
  held_ = false;
  guard.unlock();
  while (!environment_.interrupted()) {
    const Result<std::vector<StoredObject>> rivals = try_acquire(conditions_work);
    if (!rivals) return rivals.error();
    if (rivals->empty()) return {};
    if (seen.empty())
      environment_.notify(
          fmt::format("waiting for {}: the lock of a run that was killed expires after {} s",
                      rivals->front().name, ttl_in_name(rivals->front().name).value_or(0)));
    for (const StoredObject& rival : *rivals)
      if (seen.try_emplace(rival.name, rival.modified).first->second != rival.modified ||
          seen.size() > rivals_max)
        return Error{ErrorCode::exists, "the destination is locked by a running command (" +
                                            rival.name + "); try again when it has finished"};
    environment_.wait(500ms + std::chrono::milliseconds(environment_.below(1000)));
  }
  return interruption();
}

void DestinationLock::release() {
  const std::lock_guard guard(writing_);
  if (!held_.exchange(false)) return;
  // It expires if this fails.
  static_cast<void>(with_retries(environment_, [this] { return store_.remove(name_); }));
}

Status DestinationLock::check_age() {
  if (missing_) return lock_missing();
  if (environment_.elapsed() - renewed_.load() > Duration(ttl_) * 3 / 4) lapsed_ = true;
  return lapsed_ ? lock_lapsed() : Status();
}

Status DestinationLock::keep() {
  if (!held_) return {};
  if (Status young = check_age(); !young) return young;
  const Duration began = environment_.elapsed();
  if (began - renewed_.load() < Duration(ttl_) / renewals_per_ttl) return {};
  const std::unique_lock guard(writing_, std::try_to_lock);
  if (!guard.owns_lock() || !held_) return {};  // another thread renews or releases it
  if (began < retry_at_) return {};
  // Writing a missing lock would hide that the destination was replaced.
  const Status read = read_object();
  if (!read && read.error().code == ErrorCode::closed) return read.error();
  const bool written = (read || !is_transient(read.error())) && write_object().has_value();
  if (!written) retry_at_ = began + Duration(ttl_) / (4 * renewals_per_ttl);
  // A write that ends too late may have followed the lock's removal by a rival.
  Status young = check_age();
  if (young && written) renewed_ = began;
  return young;
}

Status DestinationLock::confirm() {
  return with_retries(environment_, [this] { return try_confirm(); });
}

Status DestinationLock::try_confirm() {
  if (!held_) return {};
  if (Status young = check_age(); !young) return young;
  // On some shares, a file is missing for a moment while a renewal replaces it.
  std::unique_lock guard(writing_);
  const Status read = read_object();
  guard.unlock();
  return read ? keep() : read;
}

}  // namespace ouro::backup
