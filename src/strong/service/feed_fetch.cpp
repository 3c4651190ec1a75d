#include "strong/service/feed_fetch.hpp"

#include "runtime/coroutine.hpp"
#include "strong/service/listing.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// A fetch counts as so many calls at least, which bounds the scans in a bucket with few shards.
constexpr std::size_t fetch_weight_min = 8;
/// A gap of up to so many groups is read without a prefix and added to the buffer, because feeds
/// that resume together have similar positions.
constexpr std::uint64_t shared_gap_max = 2048;
/// A leader may know a position that it has not applied yet.
constexpr Duration unapplied_pause = std::chrono::milliseconds(10);
/// Half of the time for which the changes after a cut are kept, in microseconds.
constexpr WallTime pinned_copy_time_max = event_retention_ms * 1000 / 2;

void unpin_copy(Subscription& subscription, const List& list, Cursor& cursor) {
  release_cut(subscription.client(), subscription.route(), list, cursor);
  cursor.pins.clear();
  cursor.copying = true;
}

Task<Outcome<void>> fetch_page(Subscription& subscription, FeedFetch& fetch, Instant deadline) {
  ShardClient& client = subscription.client();
  Cursor& cursor = fetch.cursor;
  const List list{.prefix = fetch.prefix, .values = subscription.values()};
  const WallTime now = client.clock().wall();
  if (cursor.pins.empty() && !cursor.copying) {
    const Outcome<void> taken =
        co_await take_cut(client, subscription.route(), list, cursor, deadline);
    if (!taken) co_return taken;
    cursor.pinned_at = now;
  }
  const WallTime age = std::max(now, cursor.pinned_at) - std::min(now, cursor.pinned_at);
  if (!cursor.copying && age >= pinned_copy_time_max) unpin_copy(subscription, list, cursor);
  Cursor advanced = cursor;
  Outcome<Page> page = co_await read_page(client, subscription.route(), list, advanced, deadline);
  if (!page && page.error().code == FailureCode::cursor_too_old) {
    unpin_copy(subscription, list, cursor);
    advanced = cursor;
    page = co_await read_page(client, subscription.route(), list, advanced, deadline);
  }
  if (!page) co_return page.error();
  if (page->more && page->items.empty())
    co_return Failure{FailureCode::timeout, "the shards sent an empty page"};
  const WallTime read_at = client.clock().wall();
  if (cursor.copying) {
    const PollCall latest;
    Outcome<ShardPolls> polls =
        co_await poll_shards(client, subscription.route(), fetch.prefix, latest, deadline);
    if (!polls) co_return polls.error();
    fetch.after_page = std::move(*polls);
  }
  fetch.page.emplace(std::move(*page), list.values, read_at);
  co_return Outcome<void>();
}

Task<Outcome<void>> fetch_gaps(Subscription& subscription, FeedFetch& fetch, Instant deadline) {
  EventFanout& fanout = subscription.fanout();
  // The fetches ahead of this one may have filled the buffer.
  std::erase_if(fetch.gaps, [&](const FeedFetch::Gap& gap) { return fanout.gap(gap.place) == 0; });
  std::vector<LeaderCall> calls;
  std::vector<bool> unfiltered;
  for (const FeedFetch::Gap& gap : fetch.gaps) {
    unfiltered.push_back(fetch.prefix.empty() || fanout.gap(gap.place) <= shared_gap_max);
    PollCall request{gap.place.position, unfiltered.back() ? "" : fetch.prefix, 0};
    if (fetch.resolves) request.resolve = 0;
    calls.push_back(subscription.poll_call(gap.place.shard, request, deadline));
  }
  std::vector<ShardResponse> responses = co_await subscription.client().call_all(std::move(calls));
  Outcome<void> outcome;
  bool advanced = false;
  for (std::size_t at = 0; at < fetch.gaps.size(); ++at) {
    FeedFetch::Gap& gap = fetch.gaps[at];
    const Outcome<Events> events = expect_response<Events>(std::move(responses[at]));
    if (!events && !events.error().retryable()) co_return events.error();
    if (!events) {
      outcome = events.error();
      continue;
    }
    if (unfiltered[at]) fanout.backfill(gap.place.shard, gap.place.position, *events);
    advanced = advanced || is_before(gap.place.position, events->position);
    gap.events = filter_events(*events, fetch.prefix);
  }
  if (advanced) co_return Outcome<void>();
  Clock& clock = subscription.client().clock();
  if (outcome && !fetch.gaps.empty()) co_await sleep_until(clock, clock.now() + unapplied_pause);
  co_return outcome;
}

Task<Outcome<void>> fetch_in_turn(Subscription& subscription, FeedFetch& fetch, Instant deadline) {
  const bool lists = fetch.gaps.empty();
  const std::size_t calls =
      lists ? subscription.route().layout.shards_of(fetch.prefix).size() : fetch.gaps.size();
  Clock& clock = subscription.client().clock();
  const LoopSemaphore::Permit permit =
      co_await subscription.fetches().acquire(clock, std::max(calls, fetch_weight_min), deadline);
  if (!permit.granted() || fetch.waiter == nullptr) co_return too_many_fetches();
  if (lists) co_return co_await fetch_page(subscription, fetch, deadline);
  const Instant until = std::min(deadline, clock.now() + feed_call_timeout);
  co_return co_await fetch_gaps(subscription, fetch, until);
}

}  // namespace

Task<void> run_fetch(std::shared_ptr<Subscription> subscription, std::shared_ptr<FeedFetch> fetch,
                     Instant deadline) {
  ShardClient& client = subscription->client();
  while (fetch->waiter != nullptr) {
    const Outcome<void> fetched = co_await fetch_in_turn(*subscription, *fetch, deadline);
    if (fetched) break;
    const Instant retry_at = client.clock().now() + feed_retry_pause;
    if (!fetched.error().retryable() || retry_at + feed_retry_pause >= deadline ||
        client.closed()) {
      Failure failure = fetched.error();
      if (failure.code == FailureCode::no_leader || failure.code == FailureCode::timeout)
        failure.code = FailureCode::quorum_not_met;
      fetch->failure = std::move(failure);
      break;
    }
    co_await sleep_until(client.clock(), retry_at);
  }
  fetch->done = true;
  if (fetch->waiter != nullptr) fetch->waiter->wake();
}

Failure too_many_fetches() {
  return {FailureCode::overloaded,
          "too many watches of this bucket are catching up on this node; retry shortly"};
}

Change feed_change(KeyEvent event, const EventGroup& group) {
  return {.key = std::move(event.key),
          .exists = event.etag != 0,
          .etag = event.etag,
          .value = std::move(event.value),
          .expires = event.expires,
          .leased = event.leased,
          .stamp = group.stamp,
          .home = group.home,
          .cause = event.cause,
          .old = std::move(event.old)};
}

std::optional<Failure> check_value_age(const Events& events, Stamp oldest) {
  for (const EventGroup& group : events.groups)
    for (const KeyEvent& event : group.events)
      if (event.value && group.stamp != 0 && group.stamp < oldest)
        return Failure{FailureCode::cursor_too_old,
                       "values older than ten minutes need the verb history; ask for that grant, "
                       "or start again with since=0"};
  return std::nullopt;
}

}  // namespace ouro::strong
