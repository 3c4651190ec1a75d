#include "strong/leader/journal.hpp"

#include "base/check.hpp"
#include "cluster/state/view.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t unapplied_bytes_max = std::size_t{32} << 20;
constexpr std::size_t pending_row_overhead = 64;
/// An unapplied row is held by the overlay and by its Raft entry.
constexpr std::size_t pending_row_copies = 2;
/// A new era is requested with so many revisions left, and writes are refused with so many.
constexpr Revision revisions_low = Revision{1} << 36;
constexpr Revision revisions_reserved = Revision{1} << 30;

}  // namespace

void Journal::start(StateRow stored) {
  const TermFacts& facts = host_.facts();
  state_ = stored;
  state_.revision = std::max(stored.revision, first_revision(facts.era));
  clock_.start(stored, facts, host_.now());
  observe_time();
  if (stored.value_bytes == 0) alarms_.values = no_expiry;
  if (stored.recovered_era < facts.recovered_era) {
    state_.recovered_era = facts.recovered_era;
    state_.purging = true;
    state_.log.horizon = state_.log.epoch = 0;  // changes may be lost, so history begins again
  }
  // The resolved stamp is unknown until the prepares are restored.
  applied_head_ = {change_log_.head().position};
}

void Journal::inherit(const StateRow& parent) {
  check(state_.position == 0);
  state_ = parent;
  change_log_.begin_child();
  state_.revision = std::max(parent.revision, first_revision(host_.facts().era));
  clock_.inherit(parent, host_.facts(), host_.now(), host_.served());
}

StateRow Journal::current_state() const {
  StateRow state = state_;
  clock_.stamp(state, host_.now(), host_.served());
  return state;
}

RowChanges Journal::next_marker(std::uint32_t child, std::uint32_t depth) {
  next_stamp();
  stamp_state();
  RowChanges changes;
  change_log_.append_marker(child, depth, changes);
  return changes;
}

void Journal::observe_time() {
  wall_ = host_.wall();
  if (clock_.observe(host_.now(), host_.served(), wall_)) anchor_moved_ = true;
}

void Journal::follow_properties() {
  const cluster::BucketProperties& bucket = host_.properties();
  if (change_log_.follows(bucket) || host_.epoch() < state_.log.epoch) return;
  change_log_.follow(bucket, host_.epoch(), host_.wall());
  write(RowChanges());
}

void Journal::check_clock() {
  if (!change_log_.needs_reset(wall_, host_.now())) return;
  stamp_state();
  RowChanges changes;
  change_log_.reset(wall_, changes);
  log(std::move(changes));
}

Stamp Journal::next_stamp(Stamp floor) {
  if (floor == 0 && !change_log_.is_stamped()) return 0;
  observe_time();
  check_clock();
  return change_log_.tick(wall_, floor);
}

void Journal::trim(const Trim& trim) {
  RowChanges changes = apply_trim(trim, state_.log, change_log_.streams());
  if (!trim.rows.empty()) write(std::move(changes));
}

void Journal::watch() {
  if (state_.watched) return;
  state_.watched = true;
  write(RowChanges());
  follow_properties();
}

void Journal::delete_values(RowChanges changes, std::uint64_t bytes) {
  state_.value_bytes -= std::min(bytes, state_.value_bytes);
  write(std::move(changes));
}

void Journal::finish_purge() {
  state_.purging = false;
  write(RowChanges());
}

Revision Journal::next_revision() {
  if (state_.revision > first_revision(host_.facts().era + 1) - 1 - revisions_low)
    host_.request_era();
  return ++state_.revision;
}

std::optional<Failure> Journal::check_writable(bool grows) const {
  if (state_.revision > first_revision(host_.facts().era + 1) - 1 - revisions_reserved) {
    host_.request_era();
    return Failure{FailureCode::overloaded,
                   "the shard has used up its revisions and needs a metadata quorum to get more"};
  }
  if (congested())
    return Failure{FailureCode::overloaded, "the shard has too many pending writes; retry later"};
  const Status writable = host_.writable();
  if (writable) return std::nullopt;
  if (writable.error().code != ErrorCode::no_space)
    return Failure{FailureCode::overloaded, writable.error().message};
  if (grows) return Failure{FailureCode::no_space, writable.error().message};
  return std::nullopt;
}

bool Journal::congested() const { return pending_bytes_ > unapplied_bytes_max; }

void Journal::stamp_state() {
  observe_time();
  const ShardTime time = state_.time, key_time = time + state_.anchor.downtime;
  clock_.stamp(state_, host_.now(), host_.served());
  check(state_.time >= time && state_.time + state_.anchor.downtime >= key_time);
  anchor_moved_ = false;
}

Ticket Journal::write(RowChanges changes) {
  stamp_state();
  return log(std::move(changes));
}

Ticket Journal::write(Part part, const OldRows& old, RowChanges changes) {
  stamp_state();
  check(part.revision <= state_.revision);
  const bool watched = state_.watched || state_.log.horizon != 0 || host_.properties().watch;
  // The bucket may have become watched since the last follow_properties().
  if (part.stamp == 0 && (watched || change_log_.is_stamped())) {
    part.stamp = change_log_.tick(wall_);
    part.home = host_.facts().shard;
  }
  const CommitTerms terms{state_.time + state_.anchor.downtime + clock_.lead(),
                          limits().receipt_ms};
  changes.reserve(changes.size() + (watched ? 2 : 1) * part.writes.size() + part.rows.size() + 2);
  append_part(part, terms, state_, alarms_, changes);
  if (part.stamp == 0) return log(std::move(changes));
  const EventTerms event_terms{watched, wall_.latest - 1000 * terms.ttl_start};
  if (old.bytes > 0 && (is_out_of_space() || !host_.has_room_for(old.bytes))) {
    // Copies of deleted values would use up the reserve, and then nothing could free space.
    if (state_.log.policy.old_values) state_.log.history_lost = state_.time;
    change_log_.append(std::move(part), OldRows(), event_terms, changes);
  } else {
    change_log_.append(std::move(part), old, event_terms, changes);
  }
  return log(std::move(changes));
}

Ticket Journal::log(RowChanges changes) {
  if (amend_) amend_(changes);
  changes.push_back(put_row(row_key(RowKind::state), state_));
  PendingWrite pending{.ticket = ++last_, .head = change_log_.head()};
  for (const RowChange& change : changes) {
    pending.bytes +=
        pending_row_overhead + change.key.size() + (change.value ? change.value->size() : 0);
    // The other kinds are mirrored in memory, or read only once they are applied.
    const auto kind = static_cast<RowKind>(change.key.front());
    if (kind != RowKind::key && kind != RowKind::receipt && kind != RowKind::claim) continue;
    const auto row = overlay_.try_emplace(change.key).first;
    if (row->second.ticket != last_) pending.rows.push_back(row);
    row->second = {change.value, last_};
  }
  pending_bytes_ += pending.bytes;
  memory_.charge(pending_row_copies * pending.bytes);
  writes_.push_back(std::move(pending));
  const Ticket ticket = host_.write(std::move(changes));
  check(ticket == last_);
  return ticket;
}

const Journal::PendingRow* Journal::pending(std::string_view key) const {
  const auto found = overlay_.find(key);
  return found == overlay_.end() ? nullptr : &found->second;
}

void Journal::after_commit(Ticket ticket, Continuation next) {
  if (ticket <= committed_)
    effects_.defer(std::move(next));
  else
    commit_waiters_.emplace_hint(commit_waiters_.end(), ticket, std::move(next));
}

void Journal::after_apply(Continuation next) {
  if (writes_.empty())
    effects_.defer(std::move(next));
  else
    apply_waiters_.emplace(last_, std::move(next));
}

void Journal::confirm(Ticket seen, Continuation next) {
  effects_.confirm(
      [this, seen, next = std::move(next)]() mutable { after_commit(seen, std::move(next)); });
}

void Journal::committed(Ticket ticket) {
  check(ticket <= last_);
  committed_ = std::max(committed_, ticket);
  release(commit_waiters_, ticket);
}

void Journal::applied(Ticket ticket) {
  committed(ticket);
  while (!writes_.empty() && writes_.front().ticket <= ticket) {
    const PendingWrite& done = writes_.front();
    for (const Overlay::iterator& row : done.rows)
      if (row->second.ticket == done.ticket) overlay_.erase(row);
    pending_bytes_ -= done.bytes;
    memory_.release(pending_row_copies * done.bytes);
    check(done.head.position.count >= applied_head_.position.count);
    applied_head_ = done.head;
    writes_.pop_front();
  }
  release(apply_waiters_, ticket);
}

void Journal::release(Waiters& waiters, Ticket ticket) {
  while (!waiters.empty() && waiters.begin()->first <= ticket) {
    effects_.defer(std::move(waiters.begin()->second));
    waiters.erase(waiters.begin());
  }
}

}  // namespace ouro::strong
