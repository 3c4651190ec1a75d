#include "strong/service/subscription.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::strong {
namespace {

/// An idle shard is confirmed this often. The rest of feed_silence_max is left for an election.
constexpr std::uint32_t poll_wait_ms = 1000;
constexpr Duration subscription_linger = std::chrono::seconds(10);
constexpr std::size_t event_buffer_bytes = std::size_t{4} << 20;
constexpr std::size_t fetch_calls_max = 128;
constexpr std::size_t waiting_fetches_max = 65'536;
constexpr Duration synchronize_interval = std::chrono::milliseconds(2);

/// After events that nobody waits for, a shard's next poll is delayed so that it returns a batch.
/// A loop then makes at most 250 such calls a second for a bucket, instead of one for each write.
constexpr Duration idle_pause_per_shard = std::chrono::milliseconds(4);
constexpr Duration idle_pause_min = std::chrono::milliseconds(10);
/// A batch of this size is worth its call, and more events may be waiting.
constexpr std::size_t full_batch_bytes = std::size_t{64} << 10;

}  // namespace

/// One call of confirm(), in whose frame it lives.
class Subscription::Confirmation {
 public:
  Confirmation(std::shared_ptr<Subscription> owner, Shards wanted)
      : shards(std::move(wanted)),
        missing(shards.size()),
        ticket(++owner->last_ticket_),
        timer(owner->clock_.make_timer()),
        owner_(std::move(owner)) {
    owner_->confirmations_.emplace(ticket, this);
  }
  Confirmation(const Confirmation&) = delete;
  Confirmation& operator=(const Confirmation&) = delete;
  ~Confirmation() { owner_->confirmations_.erase(ticket); }

  bool awaits(std::uint32_t shard) const { return std::ranges::binary_search(shards, shard); }

  const Shards shards;
  std::size_t missing;
  const std::uint64_t ticket;
  const std::unique_ptr<Timer> timer;

 private:
  std::shared_ptr<Subscription> owner_;
};

Subscription::Subscription(ShardClient& client, BucketRoute route, bool values, bool old)
    : client_(client),
      clock_(client.clock()),
      route_(std::move(route)),
      values_(values),
      old_(old),
      fanout_(route_.layout.first_shards, event_buffer_bytes),
      fetches_(fetch_calls_max, waiting_fetches_max),
      shards_(route_.layout.first_shards) {}

void Subscription::follow(const Shards& shards) {
  for (const std::uint32_t shard : shards) {
    while (shards_.size() <= shard) shards_.emplace_back();
    ++shards_[shard].followers;
  }
}

void Subscription::unfollow(const Shards& shards) {
  for (const std::uint32_t shard : shards) {
    --shards_[shard].followers;
    shards_[shard].recently_followed = true;
  }
}

void Subscription::remove_resolver() {
  --resolvers_;
  resolve_until_ = clock_.now() + subscription_linger;
}

Task<void> Subscription::keep_alive(std::shared_ptr<Subscription> self, Task<void> task) {
  co_await std::move(task);
  self.reset();
}

Task<Outcome<void>> Subscription::confirm(Shards shards, Instant deadline) {
  std::ranges::sort(shards);
  Confirmation waiting(shared_from_this(), std::move(shards));
  for (const std::uint32_t shard : waiting.shards)
    if (!std::exchange(shards_[shard].confirming, true))
      client_.nursery().spawn(keep_alive(shared_from_this(), run_confirmations(shard)));
  while (waiting.missing > 0 && !failure_ && clock_.now() < deadline)
    co_await waiting.timer->wait_until(deadline);
  if (failure_) co_return *failure_;
  for (const std::uint32_t shard : waiting.shards)
    if (shards_[shard].served_ticket < waiting.ticket) co_return unconfirmed(shard);
  co_return Outcome<void>();
}

Task<void> Subscription::run_confirmations(std::uint32_t shard) {
  while (is_awaited(shard) && !failure_ && !client_.closed()) {
    const std::uint64_t ticket = last_ticket_;
    const Outcome<Events> events =
        co_await poll(shard, PollCall(), clock_.now() + feed_call_timeout);
    if (events)
      confirmed(shard, events->position, ticket);
    else if (!failure_ && !client_.closed())
      co_await sleep_until(clock_, clock_.now() + feed_retry_pause);
  }
  shards_[shard].confirming = false;
}

bool Subscription::is_awaited(std::uint32_t shard) const {
  return std::any_of(confirmations_.upper_bound(shards_[shard].served_ticket), confirmations_.end(),
                     [shard](const auto& each) { return each.second->awaits(shard); });
}

void Subscription::start_polls(std::uint32_t shard, FeedPosition position) {
  if (fanout_.head(shard)) return;
  fanout_.restart(shard, position);
  Shard& state = shards_[shard];
  state.heard_at = state.followed_at = clock_.now();
  state.pause = clock_.make_timer();
  client_.nursery().spawn(keep_alive(shared_from_this(), run_polls(shard)));
}

void Subscription::confirmed(std::uint32_t shard, FeedPosition position, std::uint64_t ticket) {
  Shard& state = shards_[shard];
  state.confirmed = position;
  start_polls(shard, position);
  const auto first = confirmations_.upper_bound(std::exchange(state.served_ticket, ticket));
  for (auto at = first; at != confirmations_.end() && at->first <= ticket; ++at)
    if (at->second->awaits(shard) && --at->second->missing == 0) at->second->timer->wake();
}

Task<void> Subscription::synchronize(Shards shards, Instant deadline) {
  const Outcome<void> current = co_await confirm(shards, deadline);
  if (!current) co_return;
  std::vector<FeedPosition> targets;
  targets.reserve(shards.size());
  for (const std::uint32_t shard : shards) targets.push_back(shards_[shard].confirmed);
  for (std::size_t at = 0; at < shards.size() && clock_.now() < deadline;) {
    if (is_before(fanout_.head(shards[at]).value_or(targets[at]), targets[at])) {
      for (const std::uint32_t shard : shards) hurry(shard);
      co_await sleep_until(clock_, clock_.now() + synchronize_interval);
    } else {
      ++at;
    }
  }
}

Task<void> Subscription::run_polls(std::uint32_t shard) {
  Shard& state = shards_[shard];
  PollCall request{.after = fanout_.head(shard), .wait_ms = poll_wait_ms};
  while (!failure_ && !client_.closed()) {
    if (!renew_interest(shard)) {
      fanout_.clear(shard);
      co_return;
    }
    // The call ends in time for the alarm.
    const Instant now = clock_.now(), alarm = state.heard_at + feed_silence_max;
    const Instant deadline =
        std::min(now + feed_call_timeout, now < alarm ? alarm : Instant::max());
    if (now >= alarm) fanout_.wake_readers(shard);
    if (resolvers_ > 0 || now < resolve_until_) request.resolve = fanout_.resolved(shard);
    Outcome<Events> events = co_await poll(shard, request, deadline);
    Duration pause{};
    if (events) {
      state.heard_at = clock_.now();
      if (!request.after) fanout_.restart(shard, events->position);
      pause = received(shard, std::move(*events));
      request = {.after = fanout_.head(shard), .wait_ms = poll_wait_ms};
    } else if (events.error().code == FailureCode::cursor_too_old && request.after) {
      request.after.reset();  // each reader finds out by itself whether it has missed something
    } else {
      request.wait_ms = 0;
      pause = feed_retry_pause;
    }
    if (pause > Duration::zero() && !client_.closed())
      co_await state.pause->wait_until(clock_.now() + pause);
  }
}

bool Subscription::renew_interest(std::uint32_t shard) {
  Shard& state = shards_[shard];
  if (std::exchange(state.recently_followed, false) || state.followers > 0)
    state.followed_at = clock_.now();
  return clock_.now() - state.followed_at < subscription_linger;
}

Duration Subscription::received(std::uint32_t shard, Events events) {
  std::size_t bytes = 0;
  for (const EventGroup& group : events.groups) {
    bytes += memory_of(group);
    for (const KeyEvent& event : group.events)
      if (event.is_marker()) client_.learn(route_.address(static_cast<std::uint32_t>(event.etag)));
  }
  const bool awaited = fanout_.append(shard, std::move(events));
  if (awaited || bytes == 0 || bytes >= full_batch_bytes) return {};
  return std::max<Duration>(idle_pause_per_shard * fanout_.shards(), idle_pause_min);
}

void Subscription::hurry(std::uint32_t shard) {
  if (shards_[shard].pause) shards_[shard].pause->wake();
}

Task<Outcome<Events>> Subscription::poll(std::uint32_t shard, PollCall request, Instant deadline) {
  if (!request.after) refresh();
  ShardResponse response = co_await client_.call(poll_call(shard, std::move(request), deadline));
  Outcome<Events> events = expect_response<Events>(std::move(response));
  if (!events && events.error().code == FailureCode::not_strong) fail(events.error());
  co_return events;
}

LeaderCall Subscription::poll_call(std::uint32_t shard, PollCall request, Instant deadline) const {
  request.values = values_;
  request.old = old_;
  return {route_.address(shard), route_.encode(request), RetryState::Kind::read, deadline};
}

void Subscription::fail(const Failure& failure) {
  if (failure_) return;
  failure_ = failure;
  for (std::uint32_t shard = 0; shard < fanout_.shards(); ++shard) fanout_.wake_readers(shard);
  for (const auto& [ticket, confirmation] : confirmations_) confirmation->timer->wake();
}

std::optional<FeedPosition> Subscription::latest(std::uint32_t shard) const {
  const std::optional<FeedPosition> head = fanout_.head(shard);
  if (!head) return std::nullopt;
  return std::max(*head, shards_[shard].confirmed, is_before);
}

std::optional<Failure> Subscription::check_silence(const Shards& shards) const {
  const Instant now = clock_.now();
  for (const std::uint32_t shard : shards)
    if (now >= shards_[shard].heard_at + feed_silence_max && fanout_.head(shard))
      return unconfirmed(shard);
  return std::nullopt;
}

Failure Subscription::unconfirmed(std::uint32_t shard) const {
  return {FailureCode::quorum_not_met,
          "this node cannot learn of changes: it gets no response from a leader of shard " +
              std::to_string(shard) + " of bucket " + route_.layout.bucket +
              " that has a quorum; resume from the last cursor, on another node if possible"};
}

std::shared_ptr<Subscription> Subscriptions::of(const BucketRoute& route, bool values, bool old) {
  const std::tuple key(route.first_era, values, old);
  if (const auto found = by_bucket_.find(key); found != by_bucket_.end())
    if (auto running = found->second.lock(); running && !running->failure()) return running;
  std::erase_if(by_bucket_, [](const auto& each) { return each.second.expired(); });
  auto created = std::make_shared<Subscription>(client_, route, values, old);
  by_bucket_[key] = created;
  return created;
}

std::optional<Failure> check_watch(const BucketRoute& route, const Watch& watch) {
  if (!route.watched)
    return Failure{FailureCode::invalid_argument,
                   "the bucket cannot be watched; set watch=true for it first"};
  if (watch.prefix.size() > strong_key_size_max)
    return Failure{FailureCode::invalid_argument,
                   "a prefix may have up to " + std::to_string(strong_key_size_max) + " bytes"};
  return std::nullopt;
}

}  // namespace ouro::strong
