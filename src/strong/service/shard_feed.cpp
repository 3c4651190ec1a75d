#include "strong/service/shard_feed.hpp"

#include "base/hash.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/loop_queue.hpp"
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
/// One call of next() takes no page, and no further shard's events, once its values have this size.
constexpr std::size_t change_value_bytes_max = std::size_t{4} << 20;
/// A long poll that returned before its page would discard it, and might never finish the copy. So
/// next() waits this long for a page, and holds back up to so many changes meanwhile.
constexpr Duration copy_page_patience = std::chrono::seconds(3);
constexpr std::size_t held_changes_max = 4096;
/// A copy that is more groups behind in any shard catches up before it reads a page.
constexpr std::uint64_t copy_gap_max = 256;
/// A feed is not woken if a shard advances without an event for it, so it checks this often while
/// it waits for a position or a resolved stamp.
constexpr Duration progress_check_interval = std::chrono::milliseconds(10);

/// A reader of the loop's subscription. It has at most one fetch running or unread, so a slow
/// client queues nothing.
class ShardFeed final : public Feed {
 public:
  ShardFeed(std::shared_ptr<Subscription> subscription, Watch watch)
      : watch_(std::move(watch)),
        subscription_(std::move(subscription)),
        fanout_(subscription_->fanout()),
        clock_(subscription_->client().clock()),
        timer_(clock_.make_timer()),
        cursor_{.first_era = subscription_->route().first_era,
                .scope = watch_scope(watch_.prefix),
                .from = watch_.from},
        reader_{.prefix = watch_.prefix, .wake = [this] { timer_->wake(); }} {
    if (watch_.marks) subscription_->add_resolver();
  }
  ShardFeed(const ShardFeed&) = delete;
  ShardFeed& operator=(const ShardFeed&) = delete;
  ~ShardFeed() override {
    if (fetch_) fetch_->waiter = nullptr;
    if (watch_.marks) subscription_->remove_resolver();
    fanout_.remove(reader_);
    subscription_->unfollow(shards_);
  }

  Task<Outcome<void>> open(Instant deadline) {
    const std::string& since = watch_.since;
    subscription_->refresh();
    cursor_.splits = subscription_->route().layout.splits;
    if (watch_.from != 0) {
      const Outcome<void> found = co_await seek_cursor(
          subscription_->client(), subscription_->route(), reader_.prefix, cursor_, deadline);
      if (!found) co_return found;
    } else if (since != "now" && since != "0") {
      Outcome<Cursor> parsed = parse_cursor(since, cursor_, subscription_->route().layout,
                                            reader_.prefix, subscription_->route().founding_mark);
      if (!parsed) co_return parsed.error();
      if (parsed->positions.empty() || (parsed->copying && !parsed->pins.empty()))
        co_return Failure{FailureCode::invalid_argument, "the cursor is not that of a watch"};
      cursor_ = std::move(*parsed);
    }
    follow_cursor();
    if (subscription_->check_silence(shards_))
      co_await sleep_until(clock_, std::min(deadline, clock_.now() + silence_grace));
    if (auto failure = subscription_->check_silence(shards_)) co_return *failure;
    if (since == "now") co_return co_await begin_now(deadline);
    if (since == "0" && watch_.marks) co_return co_await begin_without_cut(deadline);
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
    const Instant page_deadline = std::max(deadline, clock_.now() + copy_page_patience);
    value_bytes_ = 0;
    took_page_ = false;
    // One write wakes every feed. They wait before they take their changes, and so hold none.
    LoopQueue& queue = subscription_->client().queue();
    if (!queue.try_inline()) co_await queue.turn(WorkStage::fresh);
    for (collect(changes); !is_worth_returning(changes) && !failure_ && !woken_; collect(changes)) {
      if (!fetch_) start_fetch(clock_.now() + feed_silence_max, copy_gap_max);
      Instant until = cursor_.copying ? page_deadline : deadline;
      if (page_ || watch_.awaits_resolved)
        until = std::min(until, clock_.now() + progress_check_interval);
      if (clock_.now() < until)
        co_await timer_->wait_until(until);
      else if (clock_.now() < std::exchange(synchronize_until_, Instant::min()))
        co_await subscription_->synchronize(shards_, clock_.now() + synchronize_timeout);
      else
        break;
      if (!queue.try_inline()) co_await queue.turn(WorkStage::fresh);
    }
    woken_ = false;
    if (failure_ && changes.empty() && !listed_) co_return *failure_;
    co_return changes;
  }

  void wake() override {
    woken_ = true;
    timer_->wake();
  }

  FeedMarks take_marks() override {
    const FeedMarks marks{std::exchange(listed_, false), new_resolved(), highest_clock()};
    cursor_.resolved = std::max(cursor_.resolved, marks.resolved);
    return marks;
  }

  std::string cursor() const override {
    Cursor current = cursor_;
    current.positions.reserve(reader_.places.size());
    for (const std::uint32_t shard : shards_)
      current.positions.push_back(fanout_.position(reader_.places.at(index_of(shard))));
    return format_cursor(current, subscription_->route().founding_mark);
  }

 private:
  /// 0 if there is none to report.
  Stamp new_resolved() const {
    if (!watch_.marks || cursor_.copying || !cursor_.pins.empty()) return 0;
    const Stamp resolved = fanout_.resolved(reader_);
    return resolved > cursor_.resolved ? resolved : 0;
  }

  Stamp highest_clock() const {
    Stamp highest = 0;
    for (const EventFanout::Place& place : reader_.places)
      highest = std::max(highest, fanout_.position(place).clock);
    return highest;
  }

  bool is_worth_returning(const std::vector<Change>& changes) const {
    if (changes.empty()) return listed_ || (watch_.awaits_resolved && new_resolved() != 0);
    return !cursor_.copying || took_page_ || is_full() || changes.size() >= held_changes_max;
  }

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

  /// Moves the cursor's positions to the reader. `unverified`: they may have come from a client.
  void join(bool unverified = false) {
    const std::vector<FeedPosition> positions = std::exchange(cursor_.positions, {});
    reader_.places.reserve(shards_.size());
    for (std::size_t index = 0; index < shards_.size(); ++index) {
      subscription_->start_polls(shards_[index], positions.at(index));
      reader_.places.push_back(
          {.shard = shards_[index], .position = positions.at(index), .unverified = unverified});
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
    join(true);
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

  Task<Outcome<void>> begin_without_cut(Instant deadline) {
    const Outcome<void> begun = co_await begin_now(deadline);
    if (!begun) co_return begun;
    cursor_.copying = true;
    spawn_fetch({}, deadline);
    co_return co_await await_fetch(deadline);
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
    join(true);
    start_fetch(deadline, 0);
    Outcome<void> fetched;
    if (fetch_) fetched = co_await await_fetch(deadline);
    if (fetched && !admit_cursor()) co_return *failure_;
    synchronize_until_ = clock_.now() + short_poll_max;
    co_return fetched;
  }

  /// Applies Watch::recent_only, also to the events that are at hand already.
  bool admit_cursor() {
    const auto view = subscription_->client().view();
    if (!watch_.recent_only || !watch_.values ||
        view->bucket(subscription_->route().layout.bucket).history_seconds == 0)
      return true;
    constexpr WallTime age_max = event_retention_ms * 1000;
    admitted_from_ = std::max(clock_.wall(), age_max) - age_max;
    if (fetch_)
      for (const FeedFetch::Gap& gap : fetch_->gaps)
        if (gap.events && !admit(*gap.events)) return false;
    return std::ranges::all_of(reader_.places, [this](const EventFanout::Place& place) {
      return !place.behind || fanout_.gap(place) > 0 || admit(fanout_.read(place, reader_.prefix));
    });
  }

  bool admit(const Events& events) {
    if (!failure_) failure_ = check_value_age(events, admitted_from_);
    return !failure_;
  }

  Task<Outcome<void>> await_fetch(Instant deadline) {
    // The fetch ends at the same deadline, and knows why it has failed.
    deadline += feed_retry_pause;
    while (!fetch_->done && clock_.now() < deadline) co_await timer_->wait_until(deadline);
    if (!fetch_->done) co_return too_many_fetches();
    if (fetch_->failure) co_return *fetch_->failure;
    co_return Outcome<void>();
  }

  /// Starts a fetch if the buffer does not have what comes next. A page goes before gaps of up to
  /// `tolerated_gap`.
  void start_fetch(Instant deadline, std::uint64_t tolerated_gap) {
    if (!cursor_.pins.empty()) return spawn_fetch({}, deadline);
    std::vector<FeedFetch::Gap> gaps;
    bool needs_page = cursor_.copying && !page_;
    for (const EventFanout::Place& place : reader_.places) {
      const std::uint64_t gap = fanout_.gap(place);
      if (gap > 0) gaps.push_back({place});
      if (gap > tolerated_gap) needs_page = false;
    }
    if (needs_page) return spawn_fetch({}, deadline);
    if (!gaps.empty()) spawn_fetch(std::move(gaps), deadline);
  }

  void spawn_fetch(std::vector<FeedFetch::Gap> gaps, Instant deadline) {
    fetches_page_ = gaps.empty();
    fetch_ = std::make_shared<FeedFetch>(
        FeedFetch{reader_.prefix, std::move(gaps), cursor_, timer_.get(), watch_.marks});
    subscription_->client().nursery().spawn(run_fetch(subscription_, fetch_, deadline));
  }

  /// Takes everything that is available without waiting.
  void collect(std::vector<Change>& changes) {
    if (failure_) return;
    if (fetch_ && fetch_->done) take_fetched(*std::exchange(fetch_, nullptr), changes);
    if (failure_) return;
    if (page_ && !cursor_.copying) take_page(changes);
    // Changes follow a cut and the mark `listed`, and must be replayed on a page that is being
    // read.
    const bool pauses = !cursor_.pins.empty() || listed_ || (fetch_ && fetches_page_);
    while (!pauses && take_buffered(changes)) {
    }
    if (failure_) return;
    if (page_ && !is_full() && approach_page()) take_page(changes);
    if (cursor_.from != 0 && fanout_.resolved(reader_) >= cursor_.from) cursor_.from = 0;
    failure_ = subscription_->failure();
    if (!failure_) failure_ = subscription_->check_silence(shards_);
  }

  /// Returns whether it has stopped at a marker.
  bool take_buffered(std::vector<Change>& changes) {
    const std::size_t count = reader_.places.size(), first = first_of(count);
    for (std::size_t step = 0; step < count && !is_full(); ++step) {
      EventFanout::Place& place = reader_.places[(first + step) % count];
      if (!place.behind || fanout_.gap(place) > 0) continue;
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
    if (!(watch_.values || watch_.old) || count == 0) return 0;
    return hash64(std::to_string(clock_.now().time_since_epoch().count())) % count;
  }

  /// What does not fit is fetched again.
  void take_fetched(FeedFetch& fetch, std::vector<Change>& changes) {
    failure_ = std::move(fetch.failure);
    if (fetch.page) {
      page_ = std::move(fetch.page);
      after_page_ = std::move(fetch.after_page);
      cursor_.pins = std::move(fetch.cursor.pins);
      cursor_.copying = fetch.cursor.copying;
    }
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

  /// Hurries the shards in which the reader is before after_page_. Returns whether there are none.
  bool approach_page() {
    bool reached = true;
    for (const auto& [shard, target] : after_page_) {
      const std::size_t index = index_of(shard);
      if (index == reader_.places.size()) {
        // Either the shard's marker is still ahead, or the prefix has moved on to a child.
        if (shard >= subscription_->route().layout.first_shards && !cursor_.splits.contains(shard))
          reached = false;
      } else if (const EventFanout::Place& place = reader_.places[index];
                 place.unverified || is_before(fanout_.position(place), target.position)) {
        subscription_->hurry(shard);
        reached = false;
      }
    }
    return reached;
  }

  /// The next keys of the copy with which since=0 begins.
  void take_page(std::vector<Change>& changes) {
    const std::optional<CopyPage> page = std::exchange(page_, std::nullopt);
    const std::size_t first = changes.size();
    page->append_to(changes);
    for (std::size_t at = first; at < changes.size(); ++at)
      value_bytes_ += value_bytes_of(changes[at]);
    took_page_ = true;
    cursor_.next = page->end().value_or("");
    if (!page->end()) end_copy();
    // A client that resumed after the last key would miss `listed`.
    if (changes.size() > first && !listed_) changes.back().cursor = cursor();
  }

  void end_copy() {
    cursor_.pins.clear();
    cursor_.pinned_at = 0;
    cursor_.copying = false;
    listed_ = watch_.marks;
    // The copy may have parts of transactions up to this clock, so no earlier stamp is consistent.
    cursor_.resolved = std::max<Stamp>(highest_clock(), 1) - 1;
  }

  /// Returns whether it has stopped at a marker, which replaces the reader's places.
  bool take_events(EventFanout::Place& place, Events events, std::vector<Change>& changes) {
    if (admitted_from_ != 0 && !admit(events)) return false;
    const Era era = events.position.recovered_era;
    for (EventGroup& group : events.groups) {
      const std::size_t before = changes.size();
      place.position = {era, group.count, group.clock};
      for (KeyEvent& event : group.events) {
        if (event.is_marker()) {
          fanout_.advance(place, place.position);
          enter_child(static_cast<std::uint32_t>(event.etag), era);
          return true;
        }
        if (group.stamp >= cursor_.from) take_change(feed_change(std::move(event), group), changes);
      }
      if (changes.size() > before) changes.back().cursor = cursor();
    }
    fanout_.advance(place, events.position);
    place.resolved = std::max(place.resolved, events.resolved);
    return false;
  }

  void take_change(Change change, std::vector<Change>& changes) {
    if (cursor_.copying && change.key >= cursor_.next) {
      if (page_) page_->replay(change);
      // A client that resumes from an earlier cursor may have the key, and no page would remove it.
      if (change.exists) return;
    }
    value_bytes_ += value_bytes_of(change);
    changes.push_back(std::move(change));
  }

  const Watch watch_;
  const std::shared_ptr<Subscription> subscription_;
  EventFanout& fanout_;
  Clock& clock_;
  const std::unique_ptr<Timer> timer_;
  Subscription::Shards shards_;  // of the cursor's layout, in the order of its positions
  Cursor cursor_;                // once the feed is open, its positions are in reader_
  EventFanout::Reader reader_;
  std::shared_ptr<FeedFetch> fetch_;
  bool fetches_page_ = false;
  Stamp admitted_from_ = 0;
  Instant synchronize_until_ = Instant::min();
  std::optional<CopyPage> page_;  // held until the reader has reached after_page_
  ShardPolls after_page_;
  std::size_t value_bytes_ = 0;  // taken by the current next()
  bool took_page_ = false;       // in the current next()
  bool listed_ = false;          // until it is reported
  bool woken_ = false;
  std::optional<Failure> failure_;
};

}  // namespace

Task<Outcome<std::unique_ptr<Feed>>> open_feed(Subscriptions& subscriptions, BucketRoute route,
                                               Watch watch, Instant deadline) {
  if (auto failure = check_watch(route, watch)) co_return *failure;
  std::shared_ptr<Subscription> subscription = subscriptions.of(route, watch.values, watch.old);
  if (watch.old && !subscription->client().view()->bucket(route.layout.bucket).old_values)
    co_return Failure{FailureCode::invalid_argument,
                      "the bucket keeps no old values; set old_values=true for it first"};
  if (watch.from != 0) watch.since.clear();
  const bool resumes = watch.since != "now" && watch.since != "0";
  auto feed = std::make_unique<ShardFeed>(std::move(subscription), std::move(watch));
  const Outcome<void> opened = co_await feed->open(deadline);
  if (opened) co_return std::unique_ptr<Feed>(std::move(feed));
  Failure failure = opened.error();
  // A watch that has not begun fails like any other request to a shard without a leader.
  if (!resumes && failure.code == FailureCode::quorum_not_met)
    failure.code = FailureCode::no_leader;
  co_return failure;
}

}  // namespace ouro::strong
