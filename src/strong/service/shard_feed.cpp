#include "strong/service/shard_feed.hpp"

#include "base/hash.hpp"
#include "runtime/coroutine.hpp"
#include "strong/model/cursors.hpp"
#include "strong/service/feed_fetch.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong {
namespace {

/// The subscription lags a little behind the leaders. A feed that would report "no changes" within
/// this time of resuming asks them first, so that a short poll sees the writes before it.
constexpr Duration short_poll_max = std::chrono::seconds(1);
constexpr Duration synchronize_timeout = std::chrono::seconds(2);
/// How long a new feed gives a silent subscription to notice that the network is back.
constexpr Duration silence_grace = std::chrono::milliseconds(500);
/// One call of next() takes no further listed key, and no further shard's events, once its values
/// have this size.
constexpr std::size_t change_value_bytes_max = std::size_t{4} << 20;

/// A reader of the loop's subscription. It has at most one fetch running or unread, so a slow
/// client queues nothing.
class ShardFeed final : public Feed {
 public:
  ShardFeed(std::shared_ptr<Subscription> subscription, std::string prefix)
      : subscription_(std::move(subscription)),
        fanout_(subscription_->fanout()),
        clock_(subscription_->client().clock()),
        timer_(clock_.make_timer()),
        cursor_{.first_era = subscription_->route().first_era, .scope = watch_scope(prefix)},
        reader_{.prefix = std::move(prefix), .wake = [this] { timer_->wake(); }} {}
  ShardFeed(const ShardFeed&) = delete;
  ShardFeed& operator=(const ShardFeed&) = delete;
  ~ShardFeed() override {
    if (fetch_) fetch_->waiter = nullptr;
    fanout_.remove(reader_);
    subscription_->unfollow(shards_);
  }

  Task<Outcome<void>> open(std::string since, Instant deadline) {
    subscription_->refresh();
    cursor_.splits = subscription_->route().layout.splits;
    if (since != "now" && since != "0") {
      Outcome<Cursor> parsed = parse_cursor(since, cursor_, subscription_->route().layout,
                                            reader_.prefix, subscription_->route().founding_mark);
      if (!parsed) co_return parsed.error();
      if (parsed->positions.empty())
        co_return Failure{FailureCode::invalid_argument, "the cursor is not that of a watch"};
      cursor_ = std::move(*parsed);
    }
    follow_cursor();
    if (subscription_->check_silence(shards_))
      co_await sleep_until(clock_, std::min(deadline, clock_.now() + silence_grace));
    if (auto failure = subscription_->check_silence(shards_)) co_return *failure;
    if (since == "now") co_return co_await begin_now(deadline);
    Subscription::Shards unknown = unknown_shards();
    if (!unknown.empty()) {
      const Outcome<void> confirmed = co_await subscription_->confirm(std::move(unknown), deadline);
      if (!confirmed) co_return confirmed;
    }
    if (since == "0") co_return co_await begin_with_cut(deadline);
    co_return co_await resume(deadline);
  }

  Task<Outcome<std::vector<Change>>> next(Instant deadline) override {
    std::vector<Change> changes;
    for (collect(changes); changes.empty() && !failure_ && !woken_; collect(changes)) {
      if (!fetch_) start_fetch(clock_.now() + feed_silence_max);
      if (clock_.now() < deadline)
        co_await timer_->wait_until(deadline);
      else if (clock_.now() < std::exchange(synchronize_until_, Instant::min()))
        co_await subscription_->synchronize(shards_, clock_.now() + synchronize_timeout);
      else
        break;
    }
    woken_ = false;
    if (failure_ && changes.empty()) co_return *failure_;
    co_return changes;
  }

  void wake() override {
    woken_ = true;
    timer_->wake();
  }

  std::string cursor() const override {
    Cursor current = cursor_;
    current.positions.reserve(reader_.places.size());
    for (const std::uint32_t shard : shards_)
      current.positions.push_back(fanout_.position(reader_.places.at(index_of(shard))));
    return format_cursor(current, subscription_->route().founding_mark);
  }

 private:
  /// Follows the shards of the cursor's layout.
  void follow_cursor() {
    subscription_->unfollow(shards_);
    shards_ = subscription_->route().layout.with(cursor_.splits).shards_of(reader_.prefix);
    subscription_->follow(shards_);
  }

  /// Among the reader's places; their number if it has none in the shard.
  std::size_t index_of(std::uint32_t shard) const {
    const auto& places = reader_.places;
    const auto found = std::ranges::lower_bound(places, shard, {}, &EventFanout::Place::shard);
    if (found == places.end() || found->shard != shard) return places.size();
    return static_cast<std::size_t>(found - places.begin());
  }

  /// Those that are not polled yet, or not known to have reached the cursor.
  Subscription::Shards unknown_shards() const {
    Subscription::Shards unknown;
    for (std::size_t index = 0; index < shards_.size(); ++index) {
      const std::optional<FeedPosition> latest = subscription_->latest(shards_[index]);
      if (!latest || (!cursor_.positions.empty() && is_before(*latest, cursor_.positions[index])))
        unknown.push_back(shards_[index]);
    }
    return unknown;
  }

  /// Moves the cursor's positions to the reader.
  void join() {
    const std::vector<FeedPosition> positions = std::exchange(cursor_.positions, {});
    reader_.places.reserve(shards_.size());
    for (std::size_t index = 0; index < shards_.size(); ++index) {
      subscription_->start_polls(shards_[index], positions.at(index));
      reader_.places.push_back({shards_[index], positions.at(index)});
    }
    std::ranges::sort(reader_.places, {}, &EventFanout::Place::shard);
    fanout_.add(reader_);
  }

  /// The feed has passed the marker of a split, so the child's events come next for its keys.
  void enter_child(std::uint32_t child, Era recovered_era) {
    KeyLayout layout = subscription_->route().layout.with(cursor_.splits);
    layout.learn(child);
    cursor_.splits = layout.splits;
    follow_cursor();
    for (const std::uint32_t shard : shards_) {
      const std::size_t index = index_of(shard);
      cursor_.positions.push_back(index < reader_.places.size()
                                      ? fanout_.position(reader_.places[index])
                                      : FeedPosition{recovered_era, 0});
    }
    fanout_.remove(reader_);
    reader_.places.clear();
    join();
    synchronize_until_ = clock_.now() + short_poll_max;
  }

  /// Starts again if the positions reveal a split, because they lie behind its marker.
  Task<Outcome<void>> begin_now(Instant deadline) {
    const Splits& known = subscription_->route().layout.splits;
    do {
      cursor_.splits = known;
      follow_cursor();
      const Outcome<void> confirmed = co_await subscription_->confirm(shards_, deadline);
      if (!confirmed) co_return confirmed;
      subscription_->refresh();
    } while (cursor_.splits != known);
    for (const std::uint32_t shard : shards_)
      cursor_.positions.push_back(subscription_->latest(shard).value_or(FeedPosition()));
    join();
    co_return Outcome<void>();
  }

  Task<Outcome<void>> begin_with_cut(Instant deadline) {
    spawn_fetch({}, deadline);
    const Outcome<void> fetched = co_await await_fetch(deadline);
    if (!fetched) co_return fetched;
    cursor_ = fetch_->cursor;
    follow_cursor();
    join();
    co_return fetched;
  }

  /// Awaits the first fetch, so that a cursor that is too old fails the request itself.
  Task<Outcome<void>> resume(Instant deadline) {
    if (!unknown_shards().empty()) co_return events_gone();
    join();
    start_fetch(deadline);
    Outcome<void> fetched;
    if (fetch_) fetched = co_await await_fetch(deadline);
    synchronize_until_ = clock_.now() + short_poll_max;
    co_return fetched;
  }

  Task<Outcome<void>> await_fetch(Instant deadline) {
    // The fetch ends at the same deadline, and knows why it has failed.
    deadline += feed_retry_pause;
    while (!fetch_->done && clock_.now() < deadline) co_await timer_->wait_until(deadline);
    if (!fetch_->done) co_return too_many_fetches();
    if (fetch_->failure) co_return *fetch_->failure;
    co_return Outcome<void>();
  }

  /// Starts a fetch if the buffer does not have what comes next.
  void start_fetch(Instant deadline) {
    if (!cursor_.pins.empty()) return spawn_fetch({}, deadline);
    std::vector<FeedFetch::Gap> gaps;
    for (const EventFanout::Place& place : reader_.places)
      if (fanout_.gap(place) > 0) gaps.push_back({place});
    if (!gaps.empty()) spawn_fetch(std::move(gaps), deadline);
  }

  void spawn_fetch(std::vector<FeedFetch::Gap> gaps, Instant deadline) {
    fetch_ = std::make_shared<FeedFetch>(
        FeedFetch{reader_.prefix, std::move(gaps), cursor_, timer_.get()});
    subscription_->client().nursery().spawn(run_fetch(subscription_, fetch_, deadline));
  }

  /// Takes everything that is available without waiting.
  void collect(std::vector<Change>& changes) {
    if (failure_) return;
    value_bytes_ = 0;
    if (fetch_ && fetch_->done) take_fetched(*std::exchange(fetch_, nullptr), changes);
    if (failure_) return;
    while (take_buffered(changes)) {
    }
    failure_ = subscription_->failure();
    if (!failure_) failure_ = subscription_->check_silence(shards_);
  }

  /// Returns whether it has stopped at a marker.
  bool take_buffered(std::vector<Change>& changes) {
    const std::size_t count = reader_.places.size(), first = first_of(count);
    for (std::size_t step = 0; step < count && !is_full(); ++step) {
      EventFanout::Place& place = reader_.places[(first + step) % count];
      if (!cursor_.pins.empty() || !place.behind || fanout_.gap(place) > 0) continue;
      Events events = fanout_.read(place, reader_.prefix);
      if (!events.groups.empty()) subscription_->hurry(place.shard);
      if (take_events(place, std::move(events), changes)) return true;
    }
    return false;
  }

  bool is_full() const { return value_bytes_ >= change_value_bytes_max; }

  /// Which of `count` shards is served first. With values it varies, so that busy shards cannot
  /// fill every response of a long poll.
  std::size_t first_of(std::size_t count) const {
    if (!subscription_->values() || count == 0) return 0;
    return hash64(std::to_string(clock_.now().time_since_epoch().count())) % count;
  }

  /// What does not fit is fetched again.
  void take_fetched(FeedFetch& fetch, std::vector<Change>& changes) {
    failure_ = std::move(fetch.failure);
    if (fetch.page) take_page(*fetch.page, changes);
    const std::size_t count = fetch.gaps.size(), first = first_of(count);
    for (std::size_t step = 0; step < count && !is_full(); ++step) {
      FeedFetch::Gap& gap = fetch.gaps[(first + step) % count];
      const std::size_t index = index_of(gap.place.shard);
      if (index == reader_.places.size()) continue;
      EventFanout::Place& place = reader_.places[index];
      // The feed may have read the same events from the buffer meanwhile.
      if (gap.events && !is_before(gap.place.position, fanout_.position(place)))
        take_events(place, std::move(*gap.events), changes);
    }
  }

  /// The next keys of the cut with which since=0 begins.
  void take_page(const Page& page, std::vector<Change>& changes) {
    std::size_t taken = 0;
    while (taken < page.items.size() && !is_full()) {
      const Listed& item = page.items[taken++];
      value_bytes_ += item.value.bytes.size();
      changes.push_back({item.key, true, item.value.etag});
      if (subscription_->values())
        changes.back().value = EventValue{item.value.content_type, item.value.bytes};
    }
    if (taken > 0) cursor_.next = page.items[taken - 1].key + '\0';
    if (!page.more && taken == page.items.size()) {
      cursor_.pins.clear();
      cursor_.next.clear();
    }
    if (taken > 0) changes.back().cursor = cursor();
  }

  /// Returns whether it has stopped at a marker, which replaces the reader's places.
  bool take_events(EventFanout::Place& place, Events events, std::vector<Change>& changes) {
    for (EventGroup& group : events.groups) {
      for (KeyEvent& event : group.events) {
        if (event.is_marker()) {
          const Era era = events.position.recovered_era;
          fanout_.advance(place, {era, group.count});
          enter_child(static_cast<std::uint32_t>(event.etag), era);
          return true;
        }
        if (event.value) value_bytes_ += event.value->bytes.size();
        changes.push_back(
            {std::move(event.key), event.etag != 0, event.etag, {}, std::move(event.value)});
      }
      place.position.count = group.count;
      changes.back().cursor = cursor();
    }
    fanout_.advance(place, events.position);
    return false;
  }

  const std::shared_ptr<Subscription> subscription_;
  EventFanout& fanout_;
  Clock& clock_;
  const std::unique_ptr<Timer> timer_;
  Subscription::Shards shards_;  // of the cursor's layout, in the order of its positions
  Cursor cursor_;                // once the feed is open, its positions are in reader_
  EventFanout::Reader reader_;
  std::shared_ptr<FeedFetch> fetch_;
  Instant synchronize_until_ = Instant::min();
  std::size_t value_bytes_ = 0;  // taken by the current collect()
  bool woken_ = false;
  std::optional<Failure> failure_;
};

}  // namespace

Task<Outcome<std::unique_ptr<Feed>>> open_feed(Subscriptions& subscriptions, BucketRoute route,
                                               Watch watch, Instant deadline) {
  if (!route.watched)
    co_return Failure{FailureCode::invalid_argument,
                      "the bucket cannot be watched; set watch=true for it first"};
  if (auto failure = route.check_level(watch.values ? "a watch with values" : ""))
    co_return *failure;
  if (watch.prefix.size() > strong_key_size_max)
    co_return Failure{FailureCode::invalid_argument,
                      "a prefix may have up to " + std::to_string(strong_key_size_max) + " bytes"};
  auto feed =
      std::make_unique<ShardFeed>(subscriptions.of(route, watch.values), std::move(watch.prefix));
  const bool resumes = watch.since != "now" && watch.since != "0";
  const Outcome<void> opened = co_await feed->open(std::move(watch.since), deadline);
  if (opened) co_return std::unique_ptr<Feed>(std::move(feed));
  Failure failure = opened.error();
  // A watch that has not begun fails like any other request to a shard without a leader.
  if (!resumes && failure.code == FailureCode::quorum_not_met)
    failure.code = FailureCode::no_leader;
  co_return failure;
}

}  // namespace ouro::strong
