#include "kv/feed/watch_path.hpp"

#include "cluster/state/families.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::kv {
namespace {

constexpr std::size_t feeds_max = 256;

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
  const auto view = with_.metadata.view();
  if (view->strong(request.bucket) != nullptr) co_return strong_bucket(request.bucket);
  const cluster::BucketProperties& bucket = view->bucket(request.bucket);
  if (!bucket.watch) co_return not_watched(request.bucket);
  if (feeds_ >= feeds_max)
    co_return local_failure({ErrorCode::busy, "this node has reached its limit of watch clients"});

  const ClientFeed::Parts parts{with_, pulse_, source_, pages_, feeds_, coordinator_};
  auto feed = std::make_unique<ClientFeed>(parts, request, view);
  if (request.since == "now" || request.since.empty()) {
    auto failure = co_await feed->begin_now(request.deadline);
    if (failure) co_return std::move(*failure);
  } else if (request.since == "0") {
    feed->begin(FeedCursor());
  } else {
    const Outcome<FeedCursor> cursor = co_await feed->resolve(request.since, request.deadline);
    if (!cursor) co_return cursor.error();
    // A bucket that parted from others has the clocks that they had until then.
    const bool known =
        cursor->n == bucket.family() || cursor->n == cluster::parent_of(bucket.family());
    if (cursor->generation != bucket.generation || !known)
      co_return too_old("the bucket was dropped after the cursor was issued");
    feed->begin(*cursor);
    const bool old = co_await feed->is_too_old(request.deadline);
    if (old) co_return too_old("the changes since the cursor are no longer retained");
  }
  co_return std::unique_ptr<Feed>(std::move(feed));
}

}  // namespace ouro::kv
