#include "strong/leader/participant.hpp"

#include "base/check.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/gathering.hpp"

#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// The wait for holds counts, so that queued prepares without a home do not block a key in turn.
constexpr Duration inquiry_interval = std::chrono::seconds(1);

}  // namespace

void Participant::restore(HoldRow row) {
  const UniqueId attempt = row.attempt;
  const HoldId hold = term_.holds.restore(claims_of(row.reads));
  term_.journal.change_log().open_prepare(row.stamp);
  prepares_.emplace(attempt,
                    Prepare{.row = std::move(row), .hold = hold, .inquire_at = term_.host.now()});
}

void Participant::prepare(CallHandle call, PrepareCall request) {
  const UniqueId attempt = request.attempt;
  if (const auto found = prepares_.find(attempt); found != prepares_.end()) {
    if (found->second.row.revision == 0) return found->second.waiting.push_back(call);
    return answer(call, found->second);
  }
  if (auto failure = term_.ownership.check(call, request.reads))
    return term_.calls.respond(call, *failure);
  if (auto failure = term_.journal.check_writable(request.grows))
    return term_.calls.respond(call, *failure);
  if (term_.memory.exhausted()) return term_.calls.respond(call, leader_memory_exhausted());
  if (request.no_wait_bytes != 0 && !term_.holds.is_free(request.reads))
    return term_.calls.respond(call, Verdict{true});
  const HoldId hold = term_.holds.acquire(
      claims_of(request.reads), call.deadline, [this, attempt, call](bool held) {
        if (!held) return cancel(attempt, holds_not_granted(term_.host.now(), call.deadline));
        granted(attempt);
      });
  prepares_.emplace(attempt, Prepare{{attempt, 0, std::move(request.reads)},
                                     hold,
                                     0,
                                     {call},
                                     term_.host.now() + inquiry_interval,
                                     request.no_wait_bytes});
}

void Participant::resolve(CallHandle call, ResolveCall request) {
  if (!term_.pins.any()) return read_old_rows(call, std::move(request));
  // A pin may be younger than the prepare, so the images are not logged with that.
  std::vector<std::string> keys = request.part.written_keys();
  term_.pins.preserve(std::move(keys), [this, call, verdict = std::move(request)]() mutable {
    read_old_rows(call, std::move(verdict));
  });
}

// Likewise, a stream may be younger than the prepare.
void Participant::read_old_rows(CallHandle call, ResolveCall request) {
  if (!term_.journal.change_log().reads_old_rows() ||
      find(request.attempt, request.part.revision) == nullptr)
    return apply_verdict(call, std::move(request), {});
  std::vector<std::string> keys = request.part.written_keys();
  term_.old_rows.read(std::move(keys),
                      [this, call, verdict = std::move(request)](const OldRows& old) mutable {
                        apply_verdict(call, std::move(verdict), old);
                      });
}

void Participant::apply_verdict(CallHandle call, ResolveCall request, const OldRows& old) {
  const auto found = prepares_.find(request.attempt);
  if (found != prepares_.end() && found->second.row.revision != 0) {
    // Any prepare but the one that the decision names is a late duplicate.
    const bool named = found->second.row.revision == request.part.revision;
    const Ticket ticket = conclude(request.attempt, named ? std::move(request.part) : Part(), old);
    return term_.calls.respond_written(call, ticket, Acknowledged());
  }
  if (found != prepares_.end()) cancel(request.attempt, holds_timed_out());
  if (request.part.revision == 0) return term_.calls.respond(call, Acknowledged());
  term_.calls.respond_read(call, term_.journal.last(), Acknowledged());
}

void Participant::tick(Instant now) {
  for (auto& [attempt, prepare] : prepares_)
    if (prepare.row.revision != 0 && prepare.inquire_at <= now) inquire(prepare);
}

std::vector<const ReadSet*> Participant::unsettled() const {
  std::vector<const ReadSet*> all;
  for (const auto& [attempt, prepare] : prepares_)
    if (prepare.row.revision != 0) all.push_back(&prepare.row.reads);
  for (const ReadSet& reads : resolving_) all.push_back(&reads);
  return all;
}

void Participant::granted(const UniqueId& attempt) {
  Prepare& prepare = prepares_.at(attempt);
  prepare.row.revision = term_.journal.next_revision();
  prepare.row.stamp = term_.journal.next_stamp();
  term_.journal.change_log().open_prepare(prepare.row.stamp);
  prepare.ticket =
      term_.journal.write({put_row(row_key(RowKind::hold, to_bytes(attempt)), prepare.row)});
  for (const CallHandle call : std::exchange(prepare.waiting, {})) answer(call, prepare);
}

void Participant::answer(CallHandle call, const Prepare& prepare) {
  // The commit of the prepare also commits every pending row that is read here.
  auto read = [this, call, ticket = prepare.ticket, reads = prepare.row.reads,
               revision = prepare.row.revision, stamp = prepare.row.stamp,
               share = prepare.no_wait_bytes](Result<SeenRows> seen) {
    if (!seen) return term_.calls.respond(call, storage_failure(seen.error()));
    if (auto failure = term_.remover.check_overdue(call, reads, seen->read))
      return term_.calls.respond(call, *failure);
    if (exceeds_share(seen->read, share)) return term_.calls.respond(call, Verdict{true});
    if (!term_.calls.hold_rows(call, gathered_size(seen->read)))
      return term_.calls.respond(call, leader_memory_exhausted());
    seen->read.revision = revision;
    seen->read.stamp = stamp;
    term_.journal.after_commit(ticket, [this, call, rows = std::move(seen->read)]() mutable {
      term_.calls.respond(call, std::move(rows));
    });
  };
  term_.reader.read(prepare.row.reads, std::move(read));
}

void Participant::inquire(Prepare& prepare) {
  const InquireCall inquiry{prepare.row.attempt, term_.shard(), prepare.row.revision};
  const Instant next = term_.host.now() + inquiry_interval;
  prepare.inquire_at = Instant::max();
  term_.effects.send(inquiry.attempt.shard, inquiry, next + inquiry_interval,
                     [this, inquiry, next](const ShardResponse& response) {
                       Prepare* const asked = find(inquiry.attempt, inquiry.revision);
                       if (asked == nullptr) return;
                       asked->inquire_at = next;
                       const auto* const verdict = std::get_if<Verdict>(&response);
                       if (verdict != nullptr && verdict->aborted)
                         conclude(inquiry.attempt, {}, {});
                     });
}

Participant::Prepare* Participant::find(const UniqueId& attempt, Revision revision) {
  const auto found = prepares_.find(attempt);
  if (found == prepares_.end() || found->second.row.revision != revision) return nullptr;
  return &found->second;
}

void Participant::cancel(const UniqueId& attempt, const Failure& why) {
  const Prepare prepare = std::move(prepares_.extract(attempt).mapped());
  term_.holds.release(prepare.hold);
  for (const CallHandle call : prepare.waiting) term_.calls.respond(call, why);
}

Ticket Participant::conclude(const UniqueId& attempt, Part part, const OldRows& old) {
  Prepare prepare = std::move(prepares_.extract(attempt).mapped());
  check(prepare.row.revision != 0 && (!part.has_effect() || part.revision == prepare.row.revision));
  term_.holds.release(prepare.hold);
  term_.journal.change_log().close_prepare(prepare.row.stamp);
  const bool writes = !part.writes.empty();
  const Ticket ticket = term_.journal.write(
      std::move(part), old, {delete_row(row_key(RowKind::hold, to_bytes(attempt)))});
  if (writes) {
    resolving_.push_back(std::move(prepare.row.reads));
    term_.journal.after_apply([this] { resolving_.pop_front(); });
  }
  return ticket;
}

}  // namespace ouro::strong
