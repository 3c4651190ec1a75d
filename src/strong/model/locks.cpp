#include "strong/model/locks.hpp"

#include "base/check.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

std::size_t memory_of_place(const PlaceRow& place) { return 384 + 3 * place.lock.size(); }

}  // namespace

void LockTable::restore(Revision token, PlaceRow place) {
  memory_ += memory_of_place(place);
  std::vector<Revision>& queue = queues_[place.lock];
  queue.insert(std::ranges::lower_bound(queue, token), token);
  by_lease_[place.lease].emplace(place.lock, token);
  places_.emplace(token, std::move(place));
}

const PlaceRow* LockTable::place(Revision token) const {
  const auto found = places_.find(token);
  return found == places_.end() ? nullptr : &found->second;
}

std::optional<Revision> LockTable::token_of(Revision lease, std::string_view lock) const {
  const auto places = by_lease_.find(lease);
  if (places == by_lease_.end()) return std::nullopt;
  const auto found = places->second.find(lock);
  if (found == places->second.end()) return std::nullopt;
  return found->second;
}

LockGrant LockTable::grant_of(Revision token) const {
  const PlaceRow& found = places_.at(token);
  const std::vector<Revision>& queue = queues_.at(found.lock);
  const auto position = std::ranges::lower_bound(queue, token) - queue.begin();
  return {found.lease, token, static_cast<std::uint64_t>(position)};
}

std::optional<Failure> LockTable::check_fence(const Fence& fence) const {
  const auto found = queues_.find(fence.lock);
  if (found != queues_.end() && *found->second.begin() == fence.token) return std::nullopt;
  return Failure{FailureCode::fenced, "token " + format_revision(fence.token) +
                                          " does not hold the lock; acquire the lock again"};
}

std::vector<std::string> LockTable::held_by(Revision lease) const {
  std::vector<std::string> names;
  const auto places = by_lease_.find(lease);
  if (places == by_lease_.end()) return names;
  for (const auto& [lock, token] : places->second)
    if (*queues_.at(lock).begin() == token) names.push_back(lock);
  return names;
}

std::optional<Failure> LockTable::check_room(Revision lease, std::string_view lock,
                                             bool queue) const {
  if (const auto found = queues_.find(lock); found != queues_.end()) {
    if (!queue)
      return Failure{FailureCode::lock_held, "another lease holds the lock; pass a wait to queue"};
    if (found->second.size() > lock_waiters_max)
      return Failure{FailureCode::too_many, "the lock has reached its limit of " +
                                                std::to_string(lock_waiters_max) + " waiters"};
  }
  const auto places = by_lease_.find(lease);
  if (places != by_lease_.end() && places->second.size() >= lease_locks_max)
    return Failure{FailureCode::too_many, "the lease has reached its limit of " +
                                              std::to_string(lease_locks_max) + " locks"};
  return std::nullopt;
}

void LockTable::enqueue(Revision token, PlaceRow place, RowChanges& changes) {
  check(places_.empty() || places_.rbegin()->first < token);  // fencing tokens rise
  changes.push_back(put_row(row_key(RowKind::place, token), place));
  restore(token, std::move(place));
}

void LockTable::remove(Revision token, RowChanges& changes, std::vector<Revision>& affected) {
  const PlaceRow removed = std::move(places_.at(token));
  places_.erase(token);
  memory_ -= memory_of_place(removed);
  changes.push_back(delete_row(row_key(RowKind::place, token)));
  affected.push_back(token);

  std::vector<Revision>& queue = queues_.at(removed.lock);
  const bool was_holder = *queue.begin() == token;
  queue.erase(std::ranges::lower_bound(queue, token));
  if (queue.empty())
    queues_.erase(removed.lock);
  else if (was_holder)
    affected.push_back(*queue.begin());

  auto& of_lease = by_lease_.at(removed.lease);
  of_lease.erase(removed.lock);
  if (of_lease.empty()) by_lease_.erase(removed.lease);
}

void LockTable::remove_lease(Revision lease, RowChanges& changes, std::vector<Revision>& affected) {
  while (by_lease_.contains(lease)) remove(by_lease_.at(lease).begin()->second, changes, affected);
}

}  // namespace ouro::strong
