#include "kv/feed/client_feed.hpp"

#include "kv/model/failure.hpp"
#include "kv/replica/log_retention.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t pending_events_max = 1000;  // before the client is given them
// A watch that waits for its turn to read looks at wake() and at its queue this often.
constexpr Duration catch_up_wait = std::chrono::seconds(1);

Failure cannot_follow(std::size_t replicas) {
  Failure failure = quorum_not_met(0, replicas / 2 + 1, false);
  failure.detail =
      "this node cannot reach a majority of the replicas of the watched keys, so it cannot learn "
      "of changes: continue the watch on another node, or retry";
  return failure;
}

}  // namespace

ClientFeed::ClientFeed(FeedContext& context, Coordinator& coordinator, const Watch& request,
                       std::uint64_t generation)
    : context_(context),
      request_{request.bucket, request.prefix, {}, {}, request.brief},
      generation_(generation),
      timer_(context.clock().make_timer()),
      issuer_(context.with, coordinator, request.bucket, request.prefix) {}

// The only arc of the watch, if its prefix names a partition.
std::optional<ring::Arc> ClientFeed::partition_in(const cluster::View& view) const {
  const std::string& delimiter = view.bucket(request_.bucket).placement;
  if (delimiter.empty() || request_.prefix.find(delimiter) == std::string::npos)
    return std::nullopt;
  return view.arc_of(ring::token_of(view.hash_seed(), request_.bucket,
                                    ring::placement_part(request_.prefix, delimiter)));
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

Task<Outcome<FeedCursor>> ClientFeed::resolve(std::string token, Instant deadline) {
  return issuer_.resolve(std::move(token), deadline);
}

Task<std::optional<Failure>> ClientFeed::begin(std::optional<FeedCursor> from, Instant deadline) {
  while (true) {
    const std::shared_ptr<const cluster::View> view = context_.with.metadata.view();
    if (std::string ended = end_of_watch(*view); !ended.empty())
      co_return invalid_request(std::move(ended));
    const std::shared_ptr<BucketFollower> follower = BucketFollower::of(context_, view, request_);
    if (is_cut_off(*follower)) co_return cannot_follow(view->bucket(request_.bucket).n);
    const std::vector<ring::Arc> arcs = arcs_in(*follower->view());
    const auto has_all = [&arcs](const std::shared_ptr<const ArcClocks>& clocks) {
      return clocks && std::ranges::all_of(arcs, [&](ring::Arc arc) { return !!(*clocks)[arc]; });
    };
    std::shared_ptr<const ArcClocks> present;
    if (!from || !has_all(follower->position()))
      present = co_await follower->survey(arcs, deadline);
    if (has_all(from ? follower->position() : present)) {
      subscribe(follower);
      if (from)
        start_after(*from);
      else
        start_at(*present);
      co_return std::nullopt;
    }
    if (context_.now() + feed_retry_pause >= deadline)
      co_return cannot_follow(view->bucket(request_.bucket).n);
    co_await sleep_until(context_.clock(), context_.now() + feed_retry_pause);
  }
}

void ClientFeed::subscribe(std::shared_ptr<BucketFollower> follower) {
  own_.reset();
  subscription_.emplace(context_, std::move(follower), request_.prefix, *timer_);
}

void ClientFeed::start_after(const FeedCursor& from) {
  constexpr auto kept = std::chrono::duration_cast<std::chrono::seconds>(log_kept);
  const auto log_begins = from.made + static_cast<std::uint64_t>(kept.count());
  late_ = late_ || (!from.arcs.empty() && log_begins < seconds_now());
  const cluster::View& view = *subscription_->follower().view();
  for (const ring::Arc arc : arcs_in(view)) {
    std::optional<DotSet> known = from.told(arc, view.ring().arc_count());
    SharedClock told = known ? std::make_shared<const DotSet>(*std::move(known)) : nullptr;
    if (!told || request_.brief || !subscription_->join(arc, told))
      own_reader().add(arc, std::move(told));
  }
  // If the arcs have been split since, both halves start over.
  if (own_ && from.listing && from.arc_count == view.ring().arc_count())
    own_->resume_listing(*from.listing);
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

Task<bool> ClientFeed::is_too_old(Instant deadline) {
  while (own_ && own_->has_due() && !pending_.resync &&
         pending_.events.size() < pending_events_max && context_.now() < deadline)
    co_await read_own(false, deadline);
  co_return pending_.resync;
}

Task<Changes> ClientFeed::next(Instant deadline) {
  // While writes go on, changes are pending at every call. The listing and the arcs that are behind
  // must advance all the same, so the first step is always taken.
  for (bool first = true;; first = false) {
    update();
    if (!pending_.ended.empty() || pending_.failure || stopped_ || context_.now() >= deadline)
      break;
    const bool retired = !subscription_->follower().refresh();
    const bool reads = own_ && (own_->is_listing() || own_->has_due());
    if (has_pending() && !(first && reads)) break;
    if (retired) {
      std::optional<FeedCursor> from = position();
      pending_.failure = co_await begin(std::move(from), context_.now() + feed_silence_max);
    } else if (reads) {
      co_await read_own(own_->is_listing(), deadline);
    } else {
      if (!own_ || own_->next_retry() == Instant::max()) late_ = false;
      const Instant until = own_ ? std::min(deadline, own_->next_retry()) : deadline;
      co_await timer_->wait_until(until);
    }
  }
  stopped_ = false;
  context_.with.statistics.feed_events.add(pending_.events.size());
  co_return std::exchange(pending_, Changes());
}

// Everything that needs no waiting.
void ClientFeed::update() {
  for (auto& [arc, told] : subscription_->take(pending_)) own_reader().add(arc, std::move(told));
  if (own_) {
    own_->hand_over(
        [this](ring::Arc arc, const SharedClock& told) { return subscription_->join(arc, told); });
    if (own_->empty()) {
      own_.reset();
      late_ = false;
    } else if (own_->refresh_view()) {
      own_->collect();
    }
  }
  const std::shared_ptr<const cluster::View> view = context_.with.metadata.view();
  pending_.ended = end_of_watch(*view);
  if (!pending_.ended.empty())
    pending_.failure.reset();
  else if (is_cut_off(subscription_->follower()) || (own_ && !own_->failed().empty()))
    pending_.failure = cannot_follow(view->bucket(request_.bucket).n);
}

bool ClientFeed::has_pending() const { return !pending_.events.empty() || pending_.resync; }

Task<void> ClientFeed::read_own(bool lists, Instant deadline) {
  Turns::Turn turn(context_.catch_ups, 1);
  const bool admitted = co_await turn.comes(std::min(deadline, context_.now() + catch_up_wait));
  if (!admitted)
    co_await sleep_until(context_.clock(), std::min(deadline, context_.now() + feed_retry_pause));
  else if (lists)
    co_await own_->list_some();
  else
    co_await own_->read_some();
}

void ClientFeed::report(ArcReport report) {
  for (KeyChange& change : report.changes) pending_.events.push_back(std::move(change.event));
  // What is left of a closed boot was never written, unless it is so old that its rows are gone.
  if (!report.lost.empty() || (report.closed_boots && late_)) pending_.resync = true;
}

void ClientFeed::wake() {
  stopped_ = true;
  timer_->wake();
}

std::string ClientFeed::end_of_watch(const cluster::View& view) const {
  const cluster::BucketProperties& bucket = view.bucket(request_.bucket);
  if (bucket.generation != generation_) return "the bucket was dropped";
  if (!bucket.watch) return "the bucket no longer has watch enabled";
  return {};
}

FeedCursor ClientFeed::position() const {
  const cluster::View& view = *subscription_->follower().view();
  FeedCursor cursor;
  cursor.n = view.bucket(request_.bucket).family();
  cursor.generation = generation_;
  cursor.made = seconds_now();
  cursor.arc_count = view.ring().arc_count();
  subscription_->describe(cursor);
  if (own_) own_->describe(cursor);
  return cursor;
}

Task<Outcome<std::string>> ClientFeed::cursor(Instant deadline) {
  BucketFollower& follower = subscription_->follower();
  const bool level = !own_ && subscription_->is_level();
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
