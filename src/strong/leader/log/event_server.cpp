#include "strong/leader/log/event_server.hpp"

#include "runtime/time_text.hpp"
#include "strong/leader/log/log_scans.hpp"
#include "strong/model/cursors.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t waiting_polls_max = 8192;
constexpr Duration idle_tick_interval = std::chrono::seconds(1);

Failure properties_not_logged() {
  return {FailureCode::no_leader,
          "the shard's leader has not learned of the bucket's properties yet"};
}

Failure time_not_kept(Stamp horizon) {
  constexpr Stamp second = 1'000'000;
  return {FailureCode::cursor_too_old,
          "a shard keeps its changes only from " + rfc3339((horizon / second + 1) * second) +
              " on; choose a later time, or list the bucket and watch again"};
}

}  // namespace

void EventServer::poll(CallHandle call, PollCall request) {
  if (!request.after) return find_position(call, request);
  term_.journal.watch();
  const FeedPosition after = *request.after, current = term_.journal.position();
  if (after.recovered_era != current.recovered_era || after.count > current.count)
    return term_.calls.respond_read(call, 0, events_gone());
  const Instant now = term_.host.now();
  const Instant until = std::min(now + std::chrono::milliseconds(request.wait_ms), call.deadline);
  WaitingPoll waiting{call, after, std::move(request), until};
  if (try_serve(waiting, now)) return;
  if (waiting_.size() >= waiting_polls_max)
    return term_.calls.respond(call,
                               Failure{FailureCode::overloaded, "the shard has too many watchers"});
  term_.calls.park(call);
  waiting_.push_back(std::move(waiting));
}

void EventServer::update(Instant now) {
  std::erase_if(waiting_, [&](const WaitingPoll& waiting) { return try_serve(waiting, now); });
}

void EventServer::find_position(CallHandle call, const PollCall& request) {
  // A position stands for all of the shard's keys, as a range does.
  if (auto failure = term_.ownership.check(call, Claims{.ranges = {{rows_of(RowKind::key)}}}))
    return term_.calls.respond(call, *failure);
  Journal& journal = term_.journal;
  journal.watch();
  const LogState& log = journal.change_log().state();
  if ((request.old && !log.policy.old_values) || (request.since != 0 && log.horizon == 0))
    return term_.calls.respond(call, properties_not_logged());
  if (request.since != 0) return seek(call, request.since);
  if (request.resolve) tick_clock(term_.host.now());
  term_.calls.respond_read(
      call, journal.last(),
      Events{.position = journal.position(), .resolved = journal.head().resolved});
}

void EventServer::seek(CallHandle call, Stamp since) {
  Journal& journal = term_.journal;
  const LogState& log = journal.change_log().state();
  const FeedPosition last = journal.position();
  // The parent answers for the time before the split, but not for what this shard has trimmed.
  if (since <= log.born && log.horizon <= log.born && log.reset_position == 0)
    return term_.calls.respond_read(
        call, journal.last(),
        Events{.position = {last.recovered_era, 0, log.born}, .unborn = true});
  if (since <= log.horizon)
    return term_.calls.respond_read(call, journal.last(), time_not_kept(log.horizon));
  auto search = [since, last, first = std::max(log.trimmed.events, log.reset_position)](
                    const Rows& rows) { return seek_events(rows, since, first, last); };
  // After a reset, only the parent knows whether the marker of this shard still lies ahead.
  const Stamp born = since <= log.born ? log.born : 0;
  journal.after_apply([this, call, search, born, past_markers = since > log.last_marker] {
    term_.effects.offload(search, [this, call, born, past_markers](ShardResponse found) {
      if (auto* const events = std::get_if<Events>(&found)) {
        events->past_markers = past_markers;
        events->resolved = born;
      }
      term_.calls.respond_read(call, 0, found);
    });
  });
}

void EventServer::tick_clock(Instant now) {
  if (ticking_ || now < tick_at_ || term_.journal.next_stamp() == 0) return;
  ticking_ = true;
  term_.journal.write(RowChanges());
  term_.journal.after_apply([this] {
    ticking_ = false;
    tick_at_ = term_.host.now() + idle_tick_interval;
    update(term_.host.now());
  });
}

bool EventServer::is_gone(const WaitingPoll& poll) const {
  const LogState& log = term_.journal.change_log().state();
  const FeedPosition& applied = term_.journal.applied_head().position;
  // Other readers do not rely on the order of stamps.
  const bool relies_on_stamps = poll.request.resolve || log.policy.history_seconds != 0;
  return poll.after.count < log.trimmed.events ||
         (relies_on_stamps && poll.after.count < log.reset_position) ||
         (poll.after.count == applied.count && !has_clock(poll.after, applied.clock));
}

bool EventServer::try_serve(const WaitingPoll& poll, Instant now) {
  const std::optional<Stamp>& known = poll.request.resolve;
  if (known) tick_clock(now);
  if (is_gone(poll)) {
    term_.calls.respond_read(poll.call, term_.journal.last(), events_gone());
    return true;
  }
  const LogHead head = term_.journal.applied_head();
  if (poll.after.count < head.position.count) {
    term_.effects.offload(
        [poll, head](const Rows& rows) {
          return scan_events(rows, poll.request, poll.after, head);
        },
        [this, call = poll.call](const ShardResponse& response) {
          term_.calls.respond(call, response);
        });
    return true;
  }
  Events none{.position = poll.after};
  if (poll.after.count == head.position.count)
    none = {.position = head.position, .resolved = head.resolved};
  if (known && ticking_ && now < poll.call.deadline) return false;
  if (poll.until > now && (!known || none.resolved <= *known)) return false;
  term_.calls.respond_read(poll.call, 0, none);
  return true;
}

}  // namespace ouro::strong
