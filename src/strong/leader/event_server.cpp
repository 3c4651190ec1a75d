#include "strong/leader/event_server.hpp"

#include "strong/model/cursors.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Of the event rows that one poll examines. The row that exceeds it is the last.
constexpr std::size_t poll_bytes_max = 128 * 1024;
constexpr std::size_t waiting_polls_max = 8192;

/// Requires that an event after `after` was applied.
ShardResponse scan_events(const Rows& rows, FeedPosition after, std::string_view prefix) {
  Events found{.position = after};
  std::size_t bytes = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    const std::optional<NumberedKey> position = split_row_key(key);
    std::optional<EventRow> row = from_bytes<EventRow>(value);
    if (!position || !row) return ScanStep::corrupt;
    if (position->number != found.position.count + 1) return ScanStep::stop;
    found.position.count = position->number;
    std::erase_if(row->events,
                  [&](const KeyEvent& event) { return !event.key.starts_with(prefix); });
    if (!row->events.empty()) found.groups.push_back({position->number, std::move(row->events)});
    bytes += key.size() + value.size();
    return bytes < poll_bytes_max ? ScanStep::next : ScanStep::stop;
  };
  engine::Range range{row_key(RowKind::events, after.count + 1), rows_of(RowKind::events).end};
  const Status scanned = scan_rows(rows, std::move(range), nullptr, visit);
  if (!scanned) return storage_failure(scanned.error());
  if (found.position.count == after.count) return events_gone();
  return found;
}

}  // namespace

void EventServer::poll(CallHandle call, PollCall request) {
  const FeedPosition current = term_.journal.position();
  if (!request.after)
    return term_.calls.respond_read(call, term_.journal.last(), Events{.position = current});
  if (request.after->recovered_era != current.recovered_era || request.after->count > current.count)
    return term_.calls.respond_read(call, 0, events_gone());
  const Instant now = term_.host.now();
  const Instant until = std::min(now + std::chrono::milliseconds(request.wait_ms), call.deadline);
  WaitingPoll waiting{call, *request.after, std::move(request.prefix), until};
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

bool EventServer::try_serve(const WaitingPoll& poll, Instant now) {
  if (poll.after.count < term_.journal.applied_position()) {
    term_.effects.offload([after = poll.after, prefix = poll.prefix](
                              const Rows& rows) { return scan_events(rows, after, prefix); },
                          [this, call = poll.call](const ShardResponse& response) {
                            term_.calls.respond(call, response);
                          });
    return true;
  }
  if (poll.until > now) return false;
  term_.calls.respond_read(poll.call, 0, Events{.position = poll.after});
  return true;
}

}  // namespace ouro::strong
