#include "kv/feed/bucket_follower.hpp"

#include "base/check.hpp"
#include "kv/feed/idle_pass.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration contact_check_interval = 500ms;
// A client that polls finds the follower again with its next request.
constexpr Duration follower_linger = 5s;
// A pass costs about the same for one write in an arc as for many. While the writes are unwatched,
// passes are therefore spaced by the number of arcs that they read.
constexpr Duration rest_per_arc = 1ms;
constexpr Duration rest_max = 250ms;

std::size_t memory_of(const SharedChange& change) {
  const std::optional<ChangeEvent>& event = change.event;
  return sizeof change + change.dots.intervals().size_bytes() +
         (event ? event->key.size() + event->etag.size() + event->context.size() : 0);
}

}  // namespace

SharedChange::SharedChange(std::size_t& total, ring::Arc in, KeyChange change)
    : arc(in),
      dots(std::move(change.dots)),
      event(std::move(change.event)),
      value_bytes(change.value_bytes),
      total_(total),
      size_(memory_of(*this)) {
  total_ += size_;
}

SharedChange::SharedChange(std::size_t& total, ring::Arc in, DotSet writes)
    : arc(in), dots(std::move(writes)), total_(total), size_(memory_of(*this)) {
  total_ += size_;
}

std::shared_ptr<BucketFollower> BucketFollower::of(FeedContext& context,
                                                   std::shared_ptr<const cluster::View> view,
                                                   const Watch& watch) {
  const auto known = context.followers.find(watch.bucket);
  std::shared_ptr<BucketFollower> follower;
  if (known != context.followers.end()) follower = known->second;
  if (!follower || !follower->refresh()) {
    follower = std::make_shared<BucketFollower>(context, std::move(view), watch);
    context.followers.emplace(watch.bucket, follower);
    context.with.nursery.spawn(run(follower));
  }
  follower->last_used_ = context.now();
  return follower;
}

BucketFollower::BucketFollower(FeedContext& context, std::shared_ptr<const cluster::View> view,
                               const Watch& watch)
    : context_(context),
      bucket_(watch.bucket),
      timer_(context.clock().make_timer()),
      reader_({context, *this, *timer_, bucket_tag(watch.bucket)}, std::move(view), watch.bucket,
              watch.prefix),
      position_(std::make_shared<ArcClocks>(reader_.view()->ring().arc_count())),
      last_used_(context.now()) {}

bool BucketFollower::refresh() {
  if (!retired_ && !reader_.refresh_view()) retire();
  return !retired_;
}

// The caller holds a reference, so erasing the context's does not destroy the follower.
void BucketFollower::retire() {
  check(!std::exchange(retired_, true));
  context_.followers.erase(bucket_);
  for (const auto& [prefix, subscriber] : subscribers_) subscriber->alert();
  timer_->wake();
}

BucketFollower::Entry BucketFollower::subscribe(const std::string& prefix,
                                                FeedSubscriber& subscriber) {
  reader_.widen(prefix);
  return subscribers_.emplace(prefix, &subscriber);
}

void BucketFollower::unsubscribe(Entry entry) { subscribers_.erase(entry); }

Task<void> BucketFollower::run(std::shared_ptr<BucketFollower> self) {
  FeedContext& context = self->context_;
  while (!context.source.is_closed() && self->refresh()) {
    if (!self->subscribers_.empty() || self->surveying_) self->last_used_ = context.now();
    if (context.now() - self->last_used_ >= follower_linger) co_return self->retire();
    self->check_contact();
    start_idle_pass(context);
    self->reader_.collect();
    if (self->reader_.has_due()) {
      co_await self->read_and_rest();
    } else {
      const Instant until = std::min(self->next_check_, self->reader_.next_retry());
      co_await self->timer_->wait_until(until);
    }
  }
}

Task<void> BucketFollower::read_and_rest() {
  const std::size_t read = co_await reader_.read_some();
  pass_arcs_ += read;
  if (reader_.has_due()) co_return;
  const auto arcs = static_cast<Duration::rep>(std::exchange(pass_arcs_, 0));
  if (std::exchange(pass_delivered_, false) || reader_.is_behind()) co_return;
  const Instant until = context_.now() + std::min(arcs * rest_per_arc, rest_max);
  co_await sleep_until(context_.clock(), until);
}

// A change is reported once a majority has it, so any majority that responds includes a replica
// that announces it.
void BucketFollower::check_contact() {
  if (context_.now() < next_check_) return;
  next_check_ = context_.now() + contact_check_interval;
  std::set<ring::Arc> cut_off = reader_.failed();
  const std::set<NodeId> silent = context_.pulse.silent_since(context_.now() - feed_silence_max);
  const unsigned family = view()->bucket(bucket_).family();
  for (ring::Arc arc = 0; !silent.empty() && arc < position_->size(); ++arc) {
    const cluster::QuorumList quorum = watch_quorum(*view(), arc, family, context_.with.self);
    const auto heard =
        std::ranges::count_if(quorum.replicas, [&](NodeId n) { return !silent.contains(n); });
    if (static_cast<std::size_t>(heard) < quorum.votes) cut_off.insert(arc);
  }
  const bool grown = !std::ranges::includes(cut_off_, cut_off);
  cut_off_ = std::move(cut_off);
  if (!grown) return;
  for (const auto& [prefix, subscriber] : subscribers_) subscriber->alert();
}

Task<std::shared_ptr<const ArcClocks>> BucketFollower::survey(std::vector<ring::Arc> arcs,
                                                              Instant deadline) {
  const auto inbox = std::make_shared<SurveyInbox>(context_.clock());
  survey_arcs_.insert(arcs.begin(), arcs.end());
  survey_waiters_.push_back(inbox);
  if (!std::exchange(surveying_, true))
    context_.with.nursery.spawn(run_surveys(shared_from_this()));
  const std::optional<std::shared_ptr<const ArcClocks>> clocks = co_await inbox->next(deadline);
  co_return clocks.value_or(nullptr);
}

Task<void> BucketFollower::run_surveys(std::shared_ptr<BucketFollower> self) {
  while (!self->survey_waiters_.empty()) {
    const auto waiters = std::exchange(self->survey_waiters_, {});
    std::set<ring::Arc> arcs = std::exchange(self->survey_arcs_, {});
    ArcClocks read = co_await self->reader_.read_clocks(std::move(arcs));
    for (ring::Arc arc = 0; arc < read.size(); ++arc) {
      if (!read[arc] || self->told(arc)) continue;
      self->reader_.add(arc, read[arc]);
      self->advance(arc, read[arc]);
    }
    const auto clocks = std::make_shared<const ArcClocks>(std::move(read));
    for (const std::shared_ptr<SurveyInbox>& waiter : waiters) waiter->send(clocks);
  }
  self->surveying_ = false;
}

bool BucketFollower::wants(std::string_view key) const {
  return find_prefix(subscribers_, key, [](const FeedSubscriber*) { return true; });
}

void BucketFollower::report(ArcReport report) {
  for (KeyChange& each : report.changes) {
    const auto change =
        std::make_shared<const SharedChange>(context_.queued_bytes, report.arc, std::move(each));
    find_prefix(subscribers_, change->event->key, [&change](FeedSubscriber* subscriber) {
      subscriber->deliver(change);
      return false;
    });
    pass_delivered_ = true;
  }
  if (!report.lost.empty()) {
    const auto loss = std::make_shared<const SharedChange>(context_.queued_bytes, report.arc,
                                                           std::move(report.lost));
    for (const auto& [prefix, subscriber] : subscribers_) subscriber->deliver(loss);
  }
  advance(report.arc, std::move(report.told));
}

void BucketFollower::advance(ring::Arc arc, SharedClock told) {
  check(told != nullptr);
  if (position_.use_count() > 1) position_ = std::make_shared<ArcClocks>(*position_);
  (*position_)[arc] = std::move(told);
  ++version_;
}

}  // namespace ouro::kv
