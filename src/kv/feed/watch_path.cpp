#include "kv/feed/watch_path.hpp"

#include "cluster/state/families.hpp"
#include "kv/feed/client_feed.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

Failure not_watched(const std::string& bucket) {
  return invalid_request("watch is not enabled for bucket " + bucket +
                         ": set its property watch to true");
}

Failure too_old(std::string why) {
  Failure failure;
  failure.code = FailureCode::cursor_too_old;
  failure.detail = std::move(why) + ": list the bucket and watch from now, or watch with since=0";
  return failure;
}

}  // namespace

Task<Outcome<std::unique_ptr<Feed>>> WatchPath::watch(Watch request) {
  if (auto wrong = check_name({request.bucket, "key"})) co_return std::move(*wrong);
  const auto view = context_.with.metadata.view();
  if (view->strong(request.bucket) != nullptr) co_return strong_bucket(request.bucket);
  const cluster::BucketProperties& bucket = view->bucket(request.bucket);
  // The bucket may be watched again once its properties are restored.
  if (auto locked = check_restore(*view, {request.bucket, request.prefix});
      locked && !request.records)
    co_return *std::move(locked);
  if (!bucket.watch) co_return not_watched(request.bucket);

  auto feed = std::make_unique<ClientFeed>(context_, coordinator_, request, bucket);
  std::optional<FeedCursor> from;
  if (request.since == "0") {
    from.emplace();
  } else if (request.since != "now" && !request.since.empty()) {
    Outcome<FeedCursor> cursor = co_await feed->resolve(request.since, request.deadline);
    if (!cursor) co_return cursor.error();
    // A bucket that parted from others has the clocks that they had until then.
    const bool known =
        cursor->n == bucket.family() || cursor->n == cluster::parent_of(bucket.family());
    if (cursor->generation != bucket.generation || !known)
      co_return too_old("the bucket was dropped after the cursor was issued");
    from = *std::move(cursor);
  }
  std::optional<Failure> failure = co_await feed->begin(from, request.deadline);
  if (!failure && request.records) failure = co_await feed->begin_round(request.deadline);
  if (failure) co_return *std::move(failure);
  if (from) {
    const Outcome<bool> undone = co_await feed->is_undone(*from, request.deadline);
    if (!undone) co_return undone.error();
    if (*undone) co_return too_old("the cursor has changes that were undone, as by a restore");
    const bool old = co_await feed->is_too_old(request.deadline);
    if (old) co_return too_old("the changes since the cursor are no longer retained");
  }
  co_return std::unique_ptr<Feed>(std::move(feed));
}

}  // namespace ouro::kv
