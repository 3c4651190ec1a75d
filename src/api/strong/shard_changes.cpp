// The changes of a strong bucket.
#include "api/data/change_source.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

ChangeBatch batch_of(const strong::Failure& failure) {
  ChangeBatch batch;
  if (failure.code != strong::FailureCode::not_strong) batch.problem = problem_of(failure);
  if (!failure.retryable()) {
    batch.ended = failure.detail;
  } else if (failure.code != strong::FailureCode::overloaded) {
    // The same error as from a watch of any other bucket that cannot learn of changes.
    batch.problem = problem_of(kv::Failure{kv::FailureCode::quorum_not_met, failure.detail, true});
  }
  return batch;
}

kv::FoundValue logged_version(strong::EventValue value, strong::Revision etag, WallTime expires) {
  return {std::move(value.bytes),
          std::move(value.content_type),
          strong::format_revision(etag),
          0,
          expires,
          std::move(value.meta)};
}

WatchEvent watch_event_of(strong::Change change) {
  kv::ChangeEvent event;
  event.key = std::move(change.key);
  event.exists = change.exists;
  event.etag = strong::format_revision(change.etag);
  event.expires = change.expires;
  event.leased = change.leased;
  event.time = change.stamp;
  event.cause = change.cause;
  if (change.stamp != 0) event.txn = fmt::format("{:014x}{:02x}", change.stamp, change.home);
  if (change.value)
    event.values.push_back(logged_version(std::move(*change.value), change.etag, change.expires));
  if (change.old)
    event.old = logged_version(std::move(change.old->value), change.old->etag, change.old->expires);
  return {std::move(event), std::move(change.cursor)};
}

class ShardChanges final : public ChangeSource {
 public:
  ShardChanges(std::unique_ptr<strong::Feed> feed, const Clock& clock, bool marks)
      : feed_(std::move(feed)), clock_(clock), marks_(marks) {}

  StreamStyle style() const override { return {.resolves = marks_}; }

  Task<ChangeBatch> next(Duration wait) override {
    ChangeBatch batch;
    if (wait != Duration()) {
      strong::Outcome<std::vector<strong::Change>> changes =
          co_await feed_->next(clock_.now() + wait);
      if (!changes) co_return batch_of(changes.error());
      batch.events.reserve(changes->size());
      for (strong::Change& change : *changes)
        batch.events.push_back(watch_event_of(std::move(change)));
    }
    const strong::FeedMarks marks = feed_->take_marks();
    batch.listed = marks.listed;
    batch.resolved = marks.resolved;
    batch.clock = marks.clock;
    co_return batch;
  }

  void wake() override { feed_->wake(); }

  Task<Checked<std::string>> cursor() override { co_return feed_->cursor(); }

 private:
  std::unique_ptr<strong::Feed> feed_;
  const Clock& clock_;
  const bool marks_;
};

}  // namespace

Task<OpenedChanges> shard_changes(const Services& services, kv::Watch watch) {
  strong::Target target{std::move(watch.bucket), watch.deadline};
  target.restoring = watch.records;
  if (watch.since.empty()) watch.since = "now";
  strong::Watch wanted{.prefix = std::move(watch.prefix),
                       .since = std::move(watch.since),
                       .values = watch.values,
                       .marks = watch.marks,
                       .awaits_resolved = watch.records,
                       .old = watch.old};
  wanted.recent_only = watch.recent_only;
  if (watch.since_time) wanted.from = std::max<WallTime>(*watch.since_time, 1);
  strong::Outcome<std::unique_ptr<strong::Feed>> feed =
      co_await services.strong.watch(std::move(target), std::move(wanted));
  if (!feed) co_return problem_of(feed.error());
  co_return std::unique_ptr<ChangeSource>(
      std::make_unique<ShardChanges>(std::move(*feed), services.clock, watch.marks));
}

}  // namespace ouro::api
