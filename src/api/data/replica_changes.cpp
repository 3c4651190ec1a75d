// The changes of a `siblings` or `lww` bucket.
#include "api/data/change_source.hpp"
#include "runtime/coroutine.hpp"

#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

class ReplicaChanges final : public ChangeSource {
 public:
  ReplicaChanges(std::unique_ptr<kv::Feed> feed, const Clock& clock)
      : feed_(std::move(feed)), clock_(clock) {}

  StreamStyle style() const override { return {.cursor_after_end = true}; }

  Task<ChangeBatch> next(Duration wait) override {
    kv::Changes changes = co_await feed_->next(clock_.now() + wait);
    ChangeBatch batch;
    batch.events.reserve(changes.events.size());
    for (kv::ChangeEvent& event : changes.events) batch.events.push_back({std::move(event)});
    batch.resync = changes.resync;
    batch.listed = changes.listed;
    batch.resolved = changes.resolved;
    batch.ended = std::move(changes.ended);
    if (changes.failure) batch.problem = problem_of(*changes.failure);
    co_return batch;
  }

  void wake() override { feed_->wake(); }

  Task<Checked<std::string>> cursor() override {
    kv::Outcome<std::string> cursor = co_await feed_->cursor(clock_.now() + cursor_timeout);
    if (!cursor) co_return problem_of(cursor.error());
    co_return *std::move(cursor);
  }

 private:
  static constexpr Duration cursor_timeout = std::chrono::seconds(2);

  std::unique_ptr<kv::Feed> feed_;
  const Clock& clock_;
};

}  // namespace

Task<OpenedChanges> replica_changes(const Services& services, kv::Watch watch) {
  kv::Outcome<std::unique_ptr<kv::Feed>> feed = co_await services.watcher.watch(std::move(watch));
  if (!feed) co_return problem_of(feed.error());
  co_return std::unique_ptr<ChangeSource>(
      std::make_unique<ReplicaChanges>(std::move(*feed), services.clock));
}

}  // namespace ouro::api
