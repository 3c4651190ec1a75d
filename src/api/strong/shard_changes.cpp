// The changes of a strong bucket.
#include "api/data/change_source.hpp"
#include "api/strong/strong_call.hpp"
#include "runtime/coroutine.hpp"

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

class ShardChanges final : public ChangeSource {
 public:
  ShardChanges(std::unique_ptr<strong::Feed> feed, const Clock& clock)
      : feed_(std::move(feed)), clock_(clock) {}

  StreamStyle style() const override { return {}; }

  Task<ChangeBatch> next(Duration wait) override {
    ChangeBatch batch;
    if (wait == Duration()) co_return batch;
    strong::Outcome<std::vector<strong::Change>> changes =
        co_await feed_->next(clock_.now() + wait);
    if (!changes) co_return batch_of(changes.error());
    batch.events.reserve(changes->size());
    for (strong::Change& change : *changes) {
      WatchEvent& event = batch.events.emplace_back();
      event.state.key = std::move(change.key);
      event.state.exists = change.exists;
      event.state.etag = strong::format_revision(change.etag);
      if (change.value)
        event.state.values.push_back({std::move(change.value->bytes),
                                      std::move(change.value->content_type), event.state.etag});
      event.id = std::move(change.cursor);
    }
    co_return batch;
  }

  void wake() override { feed_->wake(); }

  Task<Checked<std::string>> cursor() override { co_return feed_->cursor(); }

 private:
  std::unique_ptr<strong::Feed> feed_;
  const Clock& clock_;
};

}  // namespace

Task<OpenedChanges> shard_changes(const Services& services, kv::Watch watch) {
  strong::Target target{std::move(watch.bucket), watch.deadline};
  if (watch.since.empty()) watch.since = "now";
  strong::Watch wanted{std::move(watch.prefix), std::move(watch.since), watch.values};
  strong::Outcome<std::unique_ptr<strong::Feed>> feed =
      co_await services.strong->watch(std::move(target), std::move(wanted));
  if (!feed) co_return problem_of(feed.error());
  co_return std::unique_ptr<ChangeSource>(
      std::make_unique<ShardChanges>(std::move(*feed), services.clock));
}

}  // namespace ouro::api
