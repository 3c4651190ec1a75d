#include "strong/leader/journal.hpp"

#include "cluster/state/view.hpp"
#include "strong/model/commit.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t unapplied_bytes_max = std::size_t{32} << 20;
constexpr std::size_t pending_row_overhead = 64;
/// A new era is requested with so many revisions left, and writes are refused with so many.
constexpr Revision revisions_low = Revision{1} << 36;
constexpr Revision revisions_reserved = Revision{1} << 30;

}  // namespace

void Journal::start(StateRow stored) {
  const TermFacts& facts = host_.facts();
  state_ = stored;
  state_.revision = std::max(stored.revision, first_revision(facts.era));
  watched_ = host_.properties().watch;
  started_ = host_.now();
  started_time_ = stored.time;
  applied_position_ = stored.position;
  if (!watched_) alarms_.trim = no_expiry;
  if (stored.recovered_era < facts.recovered_era) {
    state_.recovered_era = facts.recovered_era;
    state_.purging = true;
  }
}

ShardTime Journal::time() const {
  const auto led = std::chrono::duration_cast<std::chrono::milliseconds>(host_.now() - started_);
  return started_time_ + static_cast<ShardTime>(led.count());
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

Ticket Journal::write(RowChanges changes) {
  state_.time = time();
  return log(std::move(changes));
}

Ticket Journal::write(Part part, RowChanges changes) {
  state_.time = time();
  if (watched_ && !part.writes.empty())
    alarms_.trim = std::min(alarms_.trim, state_.time + event_retention_ms);
  changes.reserve(changes.size() + part.writes.size() + 2);
  const ShardTime earliest = append_part(std::move(part), watched_, state_, changes);
  alarms_.expiry = std::min(alarms_.expiry, earliest);
  return log(std::move(changes));
}

Ticket Journal::log(RowChanges changes) {
  changes.push_back(put_row(row_key(RowKind::state), state_));
  PendingWrite pending{.ticket = ++last_, .position = state_.position};
  for (const RowChange& change : changes) {
    pending.bytes +=
        pending_row_overhead + change.key.size() + (change.value ? change.value->size() : 0);
    // The other kinds are mirrored in memory, or read only once they are applied.
    const auto kind = static_cast<RowKind>(change.key.front());
    if (kind != RowKind::key && kind != RowKind::receipt) continue;
    const auto row = overlay_.try_emplace(change.key).first;
    if (row->second.ticket != last_) pending.rows.push_back(row);
    row->second = {change.value, last_};
  }
  pending_bytes_ += pending.bytes;
  writes_.push_back(std::move(pending));
  return host_.write(std::move(changes));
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
    applied_position_ = done.position;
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
