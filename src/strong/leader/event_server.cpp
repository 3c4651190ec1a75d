#include "strong/leader/event_server.hpp"

#include "strong/model/cursors.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Of the event rows that one poll examines. The row that exceeds it is the last.
constexpr std::size_t poll_bytes_max = 128 * 1024;
constexpr std::size_t poll_value_bytes_max = std::size_t{1} << 20;
constexpr std::size_t waiting_polls_max = 8192;

/// Gives the events at `position` their values, and returns the size of those. Fails with
/// cursor_too_old if they are not kept.
Outcome<std::size_t> add_values(const Rows& rows, std::uint64_t position, EventRow& row) {
  const std::string key = row_key(RowKind::values, position);
  const Result<std::optional<SharedBytes>> stored = rows.get(key, {});
  if (!stored) return storage_failure(stored.error());
  if (!*stored)
    return Failure{FailureCode::cursor_too_old,
                   "the values after this cursor are not kept; list the bucket and watch again"};
  std::optional<ValueRow> values = from_bytes<ValueRow>(**stored);
  const auto stores = [](const KeyEvent& event) { return event.etag != 0; };
  if (!values || std::ssize(values->values) != std::ranges::count_if(row.events, stores))
    return storage_failure(corrupt_row(key));
  auto value = values->values.begin();
  for (KeyEvent& event : row.events)
    if (stores(event)) event.value = std::move(*value++);
  return (*stored)->size();
}

/// Requires that an event after `after` was applied.
ShardResponse scan_events(const Rows& rows, FeedPosition after, std::string_view prefix,
                          bool with_values) {
  Events found{.position = after};
  std::size_t bytes = 0, value_bytes = 0;
  Failure failure = events_gone();
  const auto needs_value = [&](const KeyEvent& event) {
    return with_values && !event.is_marker() && event.etag != 0 && event.key.starts_with(prefix);
  };
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    const std::optional<NumberedKey> position = split_row_key(key);
    std::optional<EventRow> row = from_bytes<EventRow>(value);
    if (!position || !row) return ScanStep::corrupt;
    if (position->number != found.position.count + 1) return ScanStep::stop;
    if (std::ranges::any_of(row->events, needs_value)) {
      const Outcome<std::size_t> added = add_values(rows, position->number, *row);
      if (!added) {
        failure = added.error();
        return ScanStep::stop;
      }
      value_bytes += *added;
    }
    found.position.count = position->number;
    std::erase_if(row->events, [&](const KeyEvent& event) { return !event.concerns(prefix); });
    if (!row->events.empty()) found.groups.push_back({position->number, std::move(row->events)});
    bytes += key.size() + value.size();
    return bytes < poll_bytes_max && value_bytes < poll_value_bytes_max ? ScanStep::next
                                                                        : ScanStep::stop;
  };
  engine::Range range{row_key(RowKind::events, after.count + 1), rows_of(RowKind::events).end};
  const Status scanned = scan_rows(rows, std::move(range), nullptr, visit);
  if (!scanned) return storage_failure(scanned.error());
  if (found.position.count == after.count) return failure;
  return found;
}

}  // namespace

void EventServer::poll(CallHandle call, PollCall request) {
  // A position stands for all of the shard's keys, as a range does.
  if (!request.after)
    if (auto failure = term_.ownership.check(call, Claims{.ranges = {{rows_of(RowKind::key)}}}))
      return term_.calls.respond(call, *failure);
  term_.journal.watch();
  const FeedPosition current = term_.journal.position();
  if (!request.after)
    return term_.calls.respond_read(call, term_.journal.last(), Events{.position = current});
  if (request.after->recovered_era != current.recovered_era || request.after->count > current.count)
    return term_.calls.respond_read(call, 0, events_gone());
  const Instant now = term_.host.now();
  const Instant until = std::min(now + std::chrono::milliseconds(request.wait_ms), call.deadline);
  WaitingPoll waiting{call, *request.after, std::move(request.prefix), until, request.values};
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
    term_.effects.offload(
        [after = poll.after, prefix = poll.prefix, values = poll.values](const Rows& rows) {
          return scan_events(rows, after, prefix, values);
        },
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
