#include "kv/feed/client_feed.hpp"

#include "base/text.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/read_scope.hpp"
#include "kv/model/types/member_key.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/loop_queue.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <numeric>
#include <span>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t pending_events_max = 1000;  // before the client is given them
// A watch that waits for its turn to read looks at wake() and at its queue this often.
constexpr Duration catch_up_wait = std::chrono::seconds(1);
constexpr std::size_t value_reads_at_once = 32;  // of one watch
// A batch of values is returned after this time, even if it has room for more.
constexpr Duration value_batch_time = std::chrono::milliseconds(500);
// The follower wakes a watch only for its own keys, but any write can complete a round.
constexpr Duration round_check_interval = std::chrono::milliseconds(100);

ChangeEvent event_with_record(std::string key, const Found& found) {
  ChangeEvent event;
  event.key = std::move(key);
  event.exists = !found.values.empty();
  if (event.exists) event.record = found.values.front().value.view();
  return event;
}

ChangeEvent event_with_values(std::string key, Found found) {
  ChangeEvent event;
  event.key = std::move(key);
  event.exists = !found.values.empty();
  event.siblings = static_cast<unsigned>(found.values.size());
  if (event.exists) event.etag = found.values.front().etag;
  event.context = std::move(found.context);
  event.expires = key_expiry(found.values);
  event.values = std::move(found.values);
  return event;
}

/// In a set bucket the prefix applies to the names of the sets, and members have no values.
Watch watch_of_stored_keys(const Watch& request, cluster::BucketType type) {
  Watch stored{
      request.bucket, request.prefix, {}, {}, request.brief, request.values || request.records};
  stored.marks = request.marks;
  stored.records = request.records;
  if (type != cluster::BucketType::set) return stored;
  stored.prefix.clear();
  append_escaped(stored.prefix, request.prefix);
  stored.values = request.records;
  return stored;
}

/// Drops the events of other keys, which the bucket had before it had this type.
void name_members(std::vector<ChangeEvent>& events) {
  for (ChangeEvent& event : events) {
    std::optional<SetMember> parts = split_member_key(event.key);
    if (!parts) continue;
    event.key = std::move(parts->set);
    event.member = std::move(parts->member);
  }
  std::erase_if(events, [](const ChangeEvent& event) { return !event.member; });
}

std::size_t value_bytes_of(const Found& found) {
  std::size_t bytes = 0;
  for (const FoundValue& each : found.values)
    bytes += each.value.size() + each.content_type.size() + each.meta.size();
  return bytes;
}

Task<void> store_found(Task<Outcome<Found>> reading, Outcome<Found>& result) {
  result = co_await std::move(reading);
}

}  // namespace

ClientFeed::ClientFeed(FeedContext& context, Coordinator& coordinator, const Watch& request,
                       const cluster::BucketProperties& bucket)
    : context_(context),
      request_(watch_of_stored_keys(request, bucket.type)),
      prefix_(request.prefix),
      generation_(bucket.generation),
      type_(bucket.type),
      timer_(context.clock().make_timer()),
      issuer_(context.with, coordinator, request.bucket, request.prefix) {}

// The only arc of the watch, if its prefix names a partition.
std::optional<ring::Arc> ClientFeed::partition_in(const cluster::View& view) const {
  const cluster::BucketProperties& bucket = view.bucket(request_.bucket);
  if (bucket.placement.empty() || prefix_.find(bucket.placement) == std::string::npos)
    return std::nullopt;
  return view.arc_of(token_of_key(view.hash_seed(), request_.bucket, bucket, request_.prefix));
}

std::vector<ring::Arc> ClientFeed::arcs_in(const cluster::View& view) const {
  if (const std::optional<ring::Arc> only = partition_in(view)) return {*only};
  std::vector<ring::Arc> arcs(view.ring().arc_count());
  std::iota(arcs.begin(), arcs.end(), ring::Arc{0});
  return arcs;
}

bool ClientFeed::is_cut_off(const BucketFollower& follower) const {
  if (follower.cut_off().empty()) return false;
  const std::optional<ring::Arc> only = partition_in(*follower.view());
  return !only || follower.cut_off().contains(*only);
}

std::optional<cluster::RegionId> ClientFeed::region_in(const cluster::View& view) const {
  if (!view.has_regions()) return std::nullopt;
  return view.region_of(context_.with.self);
}

Failure ClientFeed::cannot_follow(const cluster::View& view) const {
  const cluster::BucketProperties& bucket = view.bucket(request_.bucket);
  const cluster::QuorumList quorum = watch_quorum(view, 0, bucket.family(), context_.with.self);
  Failure failure = quorum_not_met(0, quorum.votes, false);
  failure.detail =
      "this node cannot reach a majority of the replicas of the watched keys, so it cannot learn "
      "of changes: continue the watch on another node, or retry";
  return naming_regions(std::move(failure), view, quorum.replicas);
}

Task<std::optional<Failure>> ClientFeed::begin(std::optional<FeedCursor> from, Instant deadline) {
  while (true) {
    const std::shared_ptr<const cluster::View> view = context_.with.metadata.view();
    if (std::string ended = end_of_watch(*view); !ended.empty())
      co_return invalid_request(std::move(ended));
    const std::shared_ptr<BucketFollower> follower = BucketFollower::of(context_, view, request_);
    if (is_cut_off(*follower)) co_return cannot_follow(*view);
    const std::vector<ring::Arc> arcs = arcs_in(*follower->view());
    const auto has_all = [&arcs](const std::shared_ptr<const ArcClocks>& clocks) {
      return clocks && std::ranges::all_of(arcs, [&](ring::Arc arc) { return !!(*clocks)[arc]; });
    };
    std::shared_ptr<const ArcClocks> present;
    const bool foreign =
        from && !from->arcs.empty() && from->region != region_in(*follower->view());
    const bool needs_present = !from || foreign;
    if (needs_present || !has_all(follower->position()))
      present = co_await follower->survey(arcs, deadline);
    if (has_all(needs_present ? present : follower->position())) {
      subscribe(follower);
      if (from)
        start_after(*from, foreign ? present.get() : nullptr);
      else
        start_at(*present);
      co_return std::nullopt;
    }
    if (context_.now() + feed_retry_pause >= deadline) co_return cannot_follow(*view);
    co_await sleep_until(context_.clock(), context_.now() + feed_retry_pause);
  }
}

void ClientFeed::subscribe(std::shared_ptr<BucketFollower> follower) {
  own_.reset();
  finished_.clear();
  backlog_ = ValueBacklog();  // the position that the watch resumes from is before it
  subscription_.emplace(context_, std::move(follower), request_.prefix, *timer_);
}

// `present` is given for a cursor of another region, which may cover writes that have not arrived
// here. They are reported again when they do: an event in between shows a state without them.
void ClientFeed::start_after(const FeedCursor& from, const ArcClocks* present) {
  const cluster::View& view = *subscription_->follower().view();
  for (const ring::Arc arc : arcs_in(view)) {
    std::optional<DotSet> known = from.told(arc, view.ring().arc_count());
    if (known && present != nullptr) known = known->intersection(*(*present)[arc]);
    if (known && has_finished_round(arc, *known)) {
      finished_[arc] = std::move(known);
      continue;
    }
    SharedClock told = known ? std::make_shared<const DotSet>(*std::move(known)) : nullptr;
    copying_ = copying_ || !told;
    if (!told || request_.brief || !subscription_->join(arc, told))
      own_reader().add(arc, std::move(told));
  }
  std::optional<PartialListing> listing = from.listing_in(view.ring().arc_count());
  if (!own_ || !listing) return;
  if (present != nullptr && listing->arc < present->size() && (*present)[listing->arc])
    listing->since = listing->since.intersection(*(*present)[listing->arc]);
  own_->resume_listing(*listing);
}

// What the follower has read by now also happened before the watch began.
void ClientFeed::start_at(const ArcClocks& present) {
  const BucketFollower& follower = subscription_->follower();
  for (const ring::Arc arc : arcs_in(*follower.view())) {
    SharedClock told = united(follower.told(arc), present[arc]);
    if (!subscription_->join(arc, told)) own_reader().add(arc, std::move(told));
  }
}

ChangeReader& ClientFeed::own_reader() {
  if (!own_)
    own_ = std::make_unique<ChangeReader>(ChangeReader::Parts{context_, *this, *timer_},
                                          subscription_->follower().view(), request_.bucket,
                                          request_.prefix);
  return *own_;
}

Task<Outcome<SurveyedArcs>> ClientFeed::survey(std::vector<ring::Arc> arcs, Instant deadline) {
  BucketFollower& follower = subscription_->follower();
  const unsigned family = follower.view()->bucket(request_.bucket).family();
  while (follower.refresh()) {
    std::optional<SurveyedArcs> surveyed =
        co_await survey_arcs(context_, follower.view(), family, arcs);
    if (surveyed) co_return *std::move(surveyed);
    if (context_.now() + feed_retry_pause >= deadline) break;
    co_await sleep_until(context_.clock(), context_.now() + feed_retry_pause);
  }
  co_return cannot_follow(*follower.view());
}

// A majority had each write of the cursor, so one replica of any majority still has it.
Task<Outcome<bool>> ClientFeed::is_undone(const FeedCursor& from, Instant deadline) {
  const BucketFollower& follower = subscription_->follower();
  const std::shared_ptr<const cluster::View> view = follower.view();
  // The writes of another region may not have arrived yet.
  if (from.region != region_in(*view)) co_return false;
  const std::uint32_t arc_count = view->ring().arc_count();
  const std::optional<PartialListing> listing = from.listing_in(arc_count);
  std::vector<ring::Arc> arcs;
  std::map<ring::Arc, DotSet> unconfirmed;
  for (const ring::Arc arc : arcs_in(*view)) {
    std::optional<DotSet> known = from.told(arc, arc_count);
    if (listing && listing->arc == arc) known = listing->since;
    if (!known || follower.told(arc)->covers(*known)) continue;
    arcs.push_back(arc);
    unconfirmed[arc] = *std::move(known);
  }
  if (arcs.empty()) co_return false;
  const Outcome<SurveyedArcs> surveyed = co_await survey(std::move(arcs), deadline);
  if (!surveyed) co_return surveyed.error();
  for (const auto& [arc, dots] : unconfirmed)
    if (!surveyed->at(arc).anywhere.covers(dots)) co_return true;
  co_return false;
}

// A mark goes out with the events that complete it: a feed that resumes behind them cannot tell.
void ClientFeed::add_marks() {
  if (copying_ && !(own_ && own_->is_listing()) && !backlog_.has_listed_keys()) {
    copying_ = false;
    pending_.listed = request_.marks;
  }
  if (pending_.resync) round_.reset();
  if (round_ && position().covers(round_->goal)) {
    pending_.resolved = round_->began;
    round_.reset();
  }
}

Task<bool> ClientFeed::is_too_old(Instant deadline) {
  while (own_ && own_->has_due() && !pending_.resync && pending_keys() < pending_events_max &&
         context_.now() < deadline)
    co_await read_own(false, deadline);
  co_return pending_.resync;
}

Task<Changes> ClientFeed::next(Instant deadline) {
  if (backlog_.sealed())
    check_health();
  else
    co_await collect(deadline);
  if (!backlog_.empty()) co_await deliver_values();
  add_marks();
  stopped_ = false;
  if (type_ == cluster::BucketType::set && !request_.records) name_members(pending_.events);
  context_.with.statistics.feed_events.add(pending_.events.size());
  co_return std::exchange(pending_, Changes());
}

Task<void> ClientFeed::collect(Instant deadline) {
  // While writes go on, changes are pending at every call. The listing and the arcs that are behind
  // must advance all the same, so the first step is always taken.
  for (bool first = true;; first = false) {
    // One write wakes every watch. They wait before they take their events, and so hold none.
    LoopQueue& queue = context_.with.loop.queue();
    if (!queue.try_inline()) co_await queue.turn(WorkStage::fresh);
    update();
    add_marks();
    if (is_interrupted() || context_.now() >= deadline) break;
    const bool retired = !subscription_->follower().refresh();
    const bool reads = own_ && (own_->is_listing() || own_->has_due());
    if (has_pending() && !(first && reads)) break;
    if (retired) {
      std::optional<FeedCursor> from = position();
      pending_.failure = co_await begin(std::move(from), context_.now() + feed_silence_max);
    } else if (reads) {
      const bool lists = own_->is_listing() && (page_is_next_ || !own_->has_due());
      co_await read_own(lists, deadline);
      page_is_next_ = !own_->has_due();
    } else {
      Instant until = own_ ? std::min(deadline, own_->next_retry()) : deadline;
      if (round_) until = std::min(until, context_.now() + round_check_interval);
      co_await timer_->wait_until(until);
    }
  }
}

// Moves one batch from the backlog to the events. It does not end at the client's deadline, or a
// short poll would never make progress.
Task<void> ClientFeed::deliver_values() {
  if (!backlog_.sealed()) backlog_.seal(context_.with.loop.random().next());
  const Instant began = context_.now();
  std::vector<ChangeEvent>& events = pending_.events;
  std::size_t room = ValueBacklog::batch_bytes_max;
  while (!is_interrupted() && !backlog_.empty()) {
    const bool full = events.size() == ValueBacklog::batch_events_max ||
                      backlog_.peek(1, 0).front().bytes > room ||
                      context_.now() - began >= value_batch_time;
    if (full && !events.empty()) co_return;
    std::vector<Outcome<Found>> results =
        co_await read_values(ValueBacklog::batch_events_max - events.size(), room);
    // If the bucket was dropped meanwhile, the results may be those of its successor.
    check_health();
    if (!pending_.ended.empty()) co_return;
    if (!results.front() && events.empty()) {
      if (context_.now() - began < feed_silence_max)
        co_await sleep_until(context_.clock(), context_.now() + feed_retry_pause);
      else if (results.front().error().code == FailureCode::overloaded)
        pending_.failure = results.front().error();
      else
        pending_.failure = cannot_follow(*context_.with.metadata.view());
      continue;
    }
    for (Outcome<Found>& found : results) {
      // A value may have grown since its change was found.
      if (!found || (!events.empty() && value_bytes_of(*found) > room)) co_return;
      room -= std::min(room, value_bytes_of(*found));
      const std::span<const ValueBacklog::Entry> first = backlog_.peek(1, 0);
      const std::string& key = first.front().key;
      events.push_back(request_.records ? event_with_record(key, *found)
                                        : event_with_values(key, *std::move(found)));
      backlog_.pop();
    }
  }
}

// The states of the backlog's next keys, at least one.
Task<std::vector<Outcome<Found>>> ClientFeed::read_values(std::size_t count, std::size_t bytes) {
  const auto entries = backlog_.peek(std::min(count, value_reads_at_once), bytes);
  ValueReader& reader = context_.values;
  if (request_.records)
    co_return co_await reader.read_records(context_.pages, request_.bucket, entries);
  std::vector<Outcome<Found>> results(entries.size());
  std::vector<Task<void>> reads;
  reads.reserve(entries.size());
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const KeyName name{request_.bucket, entries[i].key};
    reads.push_back(store_found(reader.read(name, entries[i].bytes), results[i]));
  }
  co_await when_all(context_.clock(), std::move(reads));
  co_return results;
}

// Everything that needs no waiting.
void ClientFeed::update() {
  Subscription::Taken taken = subscription_->take();
  for (const std::shared_ptr<const SharedChange>& change : taken.changes) {
    if (!change->event)
      pending_.resync = true;
    else if (request_.values)
      backlog_.add({change->event->key, change->arc, change->value_bytes, change->dots});
    else
      pending_.events.push_back(*change->event);
  }
  for (auto& [arc, told] : taken.left) own_reader().add(arc, std::move(told));
  if (own_) {
    own_->hand_over(
        [this](ring::Arc arc, const SharedClock& told) { return subscription_->join(arc, told); });
    if (own_->empty()) {
      own_.reset();
    } else if (own_->refresh_view()) {
      own_->collect();
    }
  }
  check_health();
}

void ClientFeed::check_health() {
  const std::shared_ptr<const cluster::View> view = context_.with.metadata.view();
  pending_.ended = end_of_watch(*view);
  if (!pending_.ended.empty())
    pending_.failure.reset();
  else if (is_cut_off(subscription_->follower()) || (own_ && !own_->failed().empty()))
    pending_.failure = cannot_follow(*view);
}

Task<void> ClientFeed::read_own(bool lists, Instant deadline) {
  const Instant until = std::min(deadline, context_.now() + catch_up_wait);
  const LoopSemaphore::Permit permit =
      co_await context_.catch_ups.acquire(context_.clock(), 1, until);
  if (!permit.granted())
    co_await sleep_until(context_.clock(), std::min(deadline, context_.now() + feed_retry_pause));
  else if (lists)
    co_await own_->list_some();
  else
    co_await own_->read_some();
}

void ClientFeed::report(ArcReport report) {
  for (KeyChange& change : report.changes) {
    if (request_.values)
      backlog_.add({std::move(change.event.key), report.arc, change.value_bytes,
                    std::move(change.dots), report.listed_since, std::move(change.data_key)});
    else
      pending_.events.push_back(std::move(change.event));
  }
  if (!report.lost.empty()) pending_.resync = true;
}

void ClientFeed::wake() {
  stopped_ = true;
  timer_->wake();
}

std::string ClientFeed::end_of_watch(const cluster::View& view) const {
  const cluster::BucketProperties& bucket = view.bucket(request_.bucket);
  if (bucket.generation != generation_) return "the bucket was dropped";
  if (!bucket.watch) return "the bucket no longer has watch enabled";
  if (bucket.type != type_) return "the type of the bucket was changed";
  return {};
}

FeedCursor ClientFeed::position() const {
  const cluster::View& view = *subscription_->follower().view();
  FeedCursor cursor;
  cursor.n = view.bucket(request_.bucket).family();
  cursor.generation = generation_;
  cursor.made = seconds_now();
  cursor.arc_count = view.ring().arc_count();
  cursor.region = region_in(view);
  subscription_->describe(cursor);
  if (own_) own_->describe(cursor);
  for (const auto& [arc, told] : finished_) cursor.arcs[arc] = told;
  backlog_.rewind(cursor);
  return cursor;
}

// A round of a backup's feed can take many requests, so the token of a feed with an unfinished one
// is POSITION.BEGAN.GOAL.
Task<Outcome<FeedCursor>> ClientFeed::resolve(std::string token, Instant deadline) {
  const std::size_t first = token.find('.'), last = token.rfind('.');
  if (request_.records && first != last) {
    const auto began = parse_integer<WallTime>(token.substr(first + 1, last - first - 1));
    if (!began) co_return invalid_request("the cursor is damaged");
    const std::string goal_token = token.substr(last + 1);
    Outcome<FeedCursor> goal = co_await issuer_.resolve(goal_token, deadline);
    if (!goal && goal.error().code != FailureCode::cursor_too_old) co_return goal.error();
    // Otherwise a new round begins.
    if (goal && goal->region == region_in(*context_.with.metadata.view()))
      round_ = Round{*began, *std::move(goal), goal_token};
    token.resize(first);
  }
  co_return co_await issuer_.resolve(std::move(token), deadline);
}

// A continued round is surveyed again, or it could wait for ever for a write that no majority had.
Task<std::optional<Failure>> ClientFeed::begin_round(Instant deadline) {
  const std::shared_ptr<const cluster::View> view = subscription_->follower().view();
  if (!round_) round_ = Round{context_.clock().wall()};
  FeedCursor goal = position();
  Outcome<SurveyedArcs> surveyed = co_await survey(arcs_in(*view), deadline);
  if (!surveyed) co_return surveyed.error();
  for (auto& [arc, clocks] : *surveyed) {
    if (const std::optional<DotSet> earlier = round_->goal.told(arc, goal.arc_count))
      goal.arcs[arc] = earlier->intersection(clocks.possibly_agreed);
    else
      goal.arcs[arc] = std::move(clocks.possibly_agreed);
  }
  goal.listing.reset();
  round_->goal = std::move(goal);
  co_return std::nullopt;
}

bool ClientFeed::has_finished_round(ring::Arc arc, const DotSet& told) const {
  if (!round_) return false;
  const std::optional<DotSet> goal =
      round_->goal.told(arc, subscription_->follower().view()->ring().arc_count());
  return goal && told.covers(*goal);
}

Task<Outcome<std::string>> ClientFeed::cursor_with_round(Instant deadline) {
  Outcome<std::string> token = co_await issuer_.issue(position(), deadline);
  if (!token) co_return token;
  if (round_->token.empty()) {
    Outcome<std::string> goal = co_await issuer_.issue(round_->goal, deadline);
    if (!goal) co_return goal;
    round_->token = *std::move(goal);
  }
  // Tokens are this long only while no base can be stored. The next request then begins a round.
  if (token->size() + round_->token.size() > 2 * CursorIssuer::token_size_max) co_return token;
  co_return *token + "." + std::to_string(round_->began) + "." + round_->token;
}

Task<Outcome<std::string>> ClientFeed::cursor(Instant deadline) {
  if (round_) co_return co_await cursor_with_round(deadline);
  BucketFollower& follower = subscription_->follower();
  const bool level = !own_ && finished_.empty() && backlog_.empty() && subscription_->is_level();
  const std::uint64_t version = follower.version();
  const std::uint64_t made = seconds_now();
  BucketFollower::IssuedCursor& last = follower.issued_cursor();
  if (level && last.version == version && last.made == made && last.prefix == request_.prefix)
    co_return last.token;
  Outcome<std::string> token = co_await issuer_.issue(position(), deadline);
  if (level && token) last = {version, made, request_.prefix, *token};
  co_return token;
}

}  // namespace ouro::kv
