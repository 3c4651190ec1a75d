#include "strong/service/shard_feed.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"
#include "strong/model/cursors.hpp"
#include "strong/model/encoding.hpp"
#include "strong/service/listing.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

constexpr std::uint32_t poll_wait_ms = 2000;
/// In addition to the wait.
constexpr Duration poll_timeout = std::chrono::seconds(2);
constexpr Duration poll_retry_pause = std::chrono::milliseconds(200);

struct Polled {
  std::size_t index = 0;  // among the shards of the feed
  ShardResponse response{};
};
using PollInbox = Inbox<std::optional<Polled>>;  // nothing: wake()

Task<void> poll_into(ShardClient& client, LeaderCall call, std::size_t index,
                     std::shared_ptr<PollInbox> inbox) {
  ShardResponse response = co_await client.call(std::move(call));
  if (std::holds_alternative<Failure>(response) && !client.closed())
    co_await sleep_until(client.clock(), client.clock().now() + poll_retry_pause);
  inbox->send(Polled{index, std::move(response)});
}

/// Has at most one poll outstanding or unread for each shard, so a slow client queues nothing.
class ShardFeed final : public Feed {
 public:
  ShardFeed(ShardClient& client, BucketRoute route, std::string prefix)
      : client_(client),
        route_(std::move(route)),
        list_{.prefix = std::move(prefix)},
        shards_(route_.layout.shards_of(list_.prefix)),
        cursor_{.first_era = route_.first_era, .scope = watch_scope(list_.prefix)},
        polling_(shards_.size(), false),
        inbox_(std::make_shared<PollInbox>(client.clock())) {}

  Task<Outcome<void>> open(std::string since, Instant deadline) {
    if (since == "0") co_return co_await take_cut(client_, route_, list_, cursor_, deadline);
    const bool resumes = since != "now";
    if (resumes) {
      Outcome<Cursor> parsed = parse_cursor(since, cursor_, shards_.size());
      if (!parsed) co_return parsed.error();
      if (parsed->positions.empty())
        co_return Failure{FailureCode::invalid_argument, "the cursor is not that of a watch"};
      cursor_ = std::move(*parsed);
      if (!cursor_.pins.empty()) co_return Outcome<void>();
      deadline = std::min(deadline, client_.clock().now() + poll_timeout);
    }
    std::vector<LeaderCall> calls;
    calls.reserve(shards_.size());
    for (std::size_t index = 0; index < shards_.size(); ++index)
      calls.push_back(poll_call(index, 0, deadline));
    std::vector<ShardResponse> responses = co_await client_.call_all(std::move(calls));
    for (std::size_t index = 0; index < shards_.size(); ++index) {
      Outcome<Events> events = expect_response<Events>(std::move(responses[index]));
      if (!events && !(resumes && events.error().retryable())) co_return events.error();
      if (!resumes) {
        cursor_.positions.push_back(events->position);
      } else if (events) {
        polling_[index] = true;
        inbox_->send(Polled{index, std::move(*events)});
      }
    }
    co_return Outcome<void>();
  }

  Task<Outcome<std::vector<Change>>> next(Instant deadline) override {
    if (!cursor_.pins.empty()) co_return co_await next_of_cut(deadline);
    std::vector<Change> changes;
    while (!failure_) {
      if (changes.empty()) start_polls();
      // Once there are changes, it only takes what has arrived already.
      const Instant until = changes.empty() ? deadline : client_.clock().now();
      std::optional<std::optional<Polled>> polled = co_await inbox_->next(until);
      if (!polled || !*polled) break;
      take(std::move(**polled), changes);
    }
    if (failure_ && changes.empty()) co_return *failure_;
    co_return changes;
  }

  void wake() override { inbox_->send(std::nullopt); }

  std::string cursor() const override { return format_cursor(cursor_); }

 private:
  LeaderCall poll_call(std::size_t index, std::uint32_t wait_ms, Instant deadline) const {
    PollCall request{.prefix = list_.prefix, .wait_ms = wait_ms};
    if (!cursor_.positions.empty()) request.after = cursor_.positions[index];
    return {route_.address(shards_[index]), encode_shard_request(request), RetryState::Kind::read,
            deadline};
  }

  void start_polls() {
    const Instant deadline =
        client_.clock().now() + std::chrono::milliseconds(poll_wait_ms) + poll_timeout;
    for (std::size_t index = 0; index < shards_.size(); ++index) {
      if (polling_[index]) continue;
      polling_[index] = true;
      client_.nursery().spawn(
          poll_into(client_, poll_call(index, poll_wait_ms, deadline), index, inbox_));
    }
  }

  void take(Polled polled, std::vector<Change>& changes) {
    polling_[polled.index] = false;
    Outcome<Events> events = expect_response<Events>(std::move(polled.response));
    if (!events) {
      if (!events.error().retryable()) failure_ = events.error();
      return;
    }
    for (EventGroup& group : events->groups) {
      for (KeyEvent& event : group.events)
        changes.push_back({std::move(event.key), event.etag != 0, event.etag});
      cursor_.positions[polled.index].count = group.count;
      if (!group.events.empty()) changes.back().cursor = cursor();
    }
    cursor_.positions[polled.index] = events->position;
  }

  /// The next keys of the cut with which since=0 begins.
  Task<Outcome<std::vector<Change>>> next_of_cut(Instant deadline) {
    const Instant until = client_.clock().now() + poll_timeout;
    const Outcome<Page> page = co_await read_page(client_, route_, list_, cursor_, until);
    std::vector<Change> changes;
    if (!page) {
      if (!page.error().retryable()) co_return page.error();
      co_await sleep_until(client_.clock(),
                           std::min(deadline, client_.clock().now() + poll_retry_pause));
      co_return changes;
    }
    if (!page->more) {
      cursor_.pins.clear();
      cursor_.next.clear();
      if (page->items.empty()) co_return co_await next(deadline);
    }
    changes.reserve(page->items.size());
    for (const Listed& item : page->items) changes.push_back({item.key, true, item.value.etag});
    if (!changes.empty()) changes.back().cursor = cursor();
    co_return changes;
  }

  ShardClient& client_;
  const BucketRoute route_;
  const List list_;
  const std::vector<std::uint32_t> shards_;
  Cursor cursor_;
  std::vector<bool> polling_;
  std::shared_ptr<PollInbox> inbox_;
  std::optional<Failure> failure_;
};

}  // namespace

Task<Outcome<std::unique_ptr<Feed>>> open_feed(ShardClient& client, BucketRoute route,
                                               std::string prefix, std::string since,
                                               Instant deadline) {
  if (!route.watched)
    co_return Failure{FailureCode::invalid_argument,
                      "the bucket cannot be watched; it must be created with watch=true"};
  if (prefix.size() > strong_key_size_max)
    co_return Failure{FailureCode::invalid_argument,
                      "a prefix may have up to " + std::to_string(strong_key_size_max) + " bytes"};
  auto feed = std::make_unique<ShardFeed>(client, std::move(route), std::move(prefix));
  const Outcome<void> opened = co_await feed->open(std::move(since), deadline);
  if (!opened) co_return opened.error();
  co_return std::unique_ptr<Feed>(std::move(feed));
}

}  // namespace ouro::strong
