#include "strong/leader/lease_server.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Bounds the work of one turn of the loop.
constexpr std::size_t lease_expiries_per_turn = 1024;
/// A revocation waits this long for the rows of its keys to go, so that their events usually
/// precede its response.
constexpr Duration revocation_wait = std::chrono::milliseconds(500);
/// In one response. More than these have ended only for the moment after a mass expiry.
constexpr std::size_t ended_leases_max = 16'384;

}  // namespace

Outcome<EndedLeases> find_ended_leases(const TermContext& term, EndedCall request) {
  EndedLeases ended;
  if (request.range)
    ended = {term.leases.ended_in(*request.range),
             first_revision(term.journal.position().recovered_era)};
  else
    ended.ids = term.leases.ended_among(std::move(request.leases));
  if (ended.ids.size() <= ended_leases_max) return ended;
  return Failure{FailureCode::overloaded,
                 "the keys of many ended leases are still being deleted; retry shortly"};
}

void LeaseServer::start() {
  const Revision recovered = first_revision(term_.journal.position().recovered_era);
  std::vector<Revision> outdated;
  for (const auto& [id, record] : term_.leases.records()) {
    if (record.row.ended)
      collector_.add(id);
    else if (id < recovered)
      outdated.push_back(id);
  }
  std::vector<Revision> affected;
  for (const Revision id : outdated) end(id, affected);
}

void LeaseServer::grant(CallHandle call, GrantCall request) {
  if (auto failure = check_growth()) return term_.calls.respond(call, *failure);
  const Revision id = term_.journal.next_revision();
  const ShardTime expires = lease_deadline(term_.journal.time(), request.ttl_seconds);
  RowChanges changes;
  term_.leases.grant(id, {request.ttl_seconds, expires, std::move(request.caller.user)}, changes);
  term_.calls.respond_written(call, term_.journal.write(std::move(changes)), describe(id));
}

void LeaseServer::lease(CallHandle call, const LeaseCall& request) {
  const bool shows = request.action == LeaseCall::Action::show;
  if (auto failure = term_.leases.check_use(request.lease, shows ? Caller() : request.caller))
    return respond_unwritten(call, *failure);
  if (shows) {
    Lease shown = describe(request.lease);
    shown.locks = term_.locks.held_by(request.lease);
    return respond_unwritten(call, std::move(shown));
  }
  if (request.action == LeaseCall::Action::renew) {
    RowChanges changes;
    term_.leases.renew(request.lease, term_.journal.time(), changes);
    const Ticket ticket = term_.journal.write(std::move(changes));
    return term_.calls.respond_written(call, ticket, describe(request.lease));
  }
  std::vector<Revision> affected;
  const Ticket ticket = end(request.lease, affected);
  wake(affected);
  if (!term_.leases.records().contains(request.lease))
    return term_.calls.respond_written(call, ticket, Acknowledged());
  term_.calls.depends_on(call, ticket);
  call.deadline = std::min(call.deadline, term_.host.now() + revocation_wait);
  revokers_.emplace(request.lease, call);
  collector_.collect();
}

void LeaseServer::acquire(CallHandle call, AcquireCall request) {
  if (auto failure = term_.leases.check_use(request.lease, request.caller))
    return respond_unwritten(call, *failure);
  if (const std::optional<Revision> token = term_.locks.token_of(request.lease, request.lock))
    return respond_unwritten(call, term_.locks.grant_of(*token));
  if (auto failure = term_.locks.check_room(request.lease, request.lock, request.queue))
    return respond_unwritten(call, *failure);
  if (auto failure = check_growth()) return term_.calls.respond(call, *failure);
  const Revision token = term_.journal.next_revision();
  RowChanges changes;
  term_.locks.enqueue(token, {std::move(request.lock), request.lease}, changes);
  term_.calls.respond_written(call, term_.journal.write(std::move(changes)),
                              term_.locks.grant_of(token));
}

void LeaseServer::await(CallHandle call, const AwaitCall& request) {
  const ShardResponse status = status_of(request.lease, request.token);
  const auto* const grant = std::get_if<LockGrant>(&status);
  if (grant == nullptr || grant->position == 0) return respond_unwritten(call, status);
  if (lock_waiters_.size() >= lock_waits_max)
    return term_.calls.respond(
        call, Failure{FailureCode::overloaded, "too many requests wait for locks of this bucket"});
  term_.calls.park(call);
  const Instant until = term_.host.now() + std::chrono::milliseconds(request.wait_ms);
  lock_waiters_.emplace(request.token,
                        LockWaiter{call, request.lease, std::min(until, call.deadline)});
}

void LeaseServer::unlock(CallHandle call, const UnlockCall& request) {
  const PlaceRow* const place = term_.locks.place(request.fence.token);
  if (place == nullptr || place->lock != request.fence.lock)
    return respond_unwritten(
        call, Failure{FailureCode::fenced, "token " + format_revision(request.fence.token) +
                                               " neither holds the lock nor waits for it"});
  if (auto failure = term_.leases.check_use(place->lease, request.caller))
    return respond_unwritten(call, *failure);
  RowChanges changes;
  std::vector<Revision> affected;
  term_.locks.remove(request.fence.token, changes, affected);
  const Ticket ticket = term_.journal.write(std::move(changes));
  wake(affected);
  term_.calls.respond_written(call, ticket, Acknowledged());
}

void LeaseServer::list(CallHandle call, const LocksCall& request) {
  const LockTable::Queues& queues = term_.locks.queues();
  HeldLocks held;
  auto queue = queues.lower_bound(request.start);
  for (; queue != queues.end() && held.locks.size() < request.limit; ++queue) {
    const Revision token = *queue->second.begin();
    const Revision holder = term_.locks.place(token)->lease;
    held.locks.push_back({queue->first, holder, token, queue->second.size() - 1,
                          term_.leases.records().at(holder).row.user});
  }
  held.more = queue != queues.end();
  respond_unwritten(call, std::move(held));
}

void LeaseServer::ended(CallHandle call, EndedCall request) {
  Outcome<EndedLeases> ended = find_ended_leases(term_, std::move(request));
  if (!ended) return term_.calls.respond(call, ended.error());
  // If none has ended, the response depends on no pending write.
  const Ticket seen = ended->ids.empty() ? 0 : term_.journal.last();
  term_.calls.respond_read(call, seen, std::move(*ended));
}

void LeaseServer::expire() {
  if (!term_.leases.any_live()) return;
  const ShardTime now = term_.journal.time();
  // Waiters are woken afterwards, so that none is told of a grant to a lease that is due too.
  std::vector<Revision> affected;
  for (std::size_t ended = 0; ended < lease_expiries_per_turn; ++ended) {
    const std::optional<Revision> due = term_.leases.due(now);
    if (!due) break;
    end(*due, affected);
  }
  wake(affected);
}

void LeaseServer::tick(Instant now) {
  expire();
  collector_.collect();
  for (auto at = lock_waiters_.begin(); at != lock_waiters_.end();) {
    const auto& [token, waiter] = *at;
    if (waiter.until > now) {
      ++at;
      continue;
    }
    respond_unwritten(waiter.call, status_of(waiter.lease, token));
    at = lock_waiters_.erase(at);
  }
  respond_to_revokers(now);
}

// The term may end before their keys are collected, which would make their outcome unknown.
void LeaseServer::hand_over() { respond_to_revokers(Instant::max()); }

void LeaseServer::respond_to_revokers(Instant due) {
  std::erase_if(revokers_, [&](const auto& revoker) {
    if (revoker.second.deadline > due) return false;
    term_.calls.respond_written(revoker.second, term_.journal.last(), Acknowledged());
    return true;
  });
}

void LeaseServer::respond_unwritten(CallHandle call, const ShardResponse& response) {
  term_.calls.respond_read(call, term_.journal.last(), response);
}

std::optional<Failure> LeaseServer::check_growth() const {
  if (term_.leases.memory() + term_.locks.memory() > lease_memory_max)
    return lease_memory_exhausted();
  return term_.journal.check_writable(true);
}

Lease LeaseServer::describe(Revision id) const {
  const LeaseRow& row = term_.leases.records().at(id).row;
  const ShardTime left = row.expires - std::min(row.expires, term_.journal.time());
  return {id, row.ttl_seconds, std::min(left, 1000 * row.ttl_seconds), row.user};
}

ShardResponse LeaseServer::status_of(Revision lease, Revision token) const {
  if (term_.leases.live(lease) == nullptr) return unknown_lease(lease);
  if (term_.locks.place(token) != nullptr) return term_.locks.grant_of(token);
  return Failure{FailureCode::fenced,
                 "token " + format_revision(token) + " was released while this request waited"};
}

Ticket LeaseServer::end(Revision lease, std::vector<Revision>& affected) {
  RowChanges changes;
  term_.locks.remove_lease(lease, changes, affected);
  term_.leases.end(lease, changes);
  if (term_.leases.records().contains(lease)) collector_.add(lease);
  return term_.journal.write(std::move(changes));
}

void LeaseServer::wake(const std::vector<Revision>& tokens) {
  for (const Revision token : tokens) {
    const auto [first, last] = lock_waiters_.equal_range(token);
    for (auto at = first; at != last; ++at)
      term_.calls.respond_written(at->second.call, term_.journal.last(),
                                  status_of(at->second.lease, token));
    lock_waiters_.erase(first, last);
  }
}

void LeaseServer::collected(Revision lease) {
  const auto [first, last] = revokers_.equal_range(lease);
  for (auto at = first; at != last; ++at) term_.calls.respond(at->second, Acknowledged());
  revokers_.erase(first, last);
}

}  // namespace ouro::strong
