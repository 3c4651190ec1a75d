#include "kv/feed/cursor_issuer.hpp"

#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/replica/log_retention.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::kv {
namespace {

/// New tokens refer to a base for this long after it was stored.
constexpr auto base_reuse_seconds =
    static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::seconds>(log_kept).count());
/// The last such token must outlive the change log, which is kept for up to twice `log_kept`.
/// A bucket's `history` is added.
constexpr std::uint64_t base_ttl_seconds = 4 * base_reuse_seconds;

/// What a node's 16 KiB request line has left for the cursor and the percent-encoded prefix.
constexpr std::size_t request_line_room = 15'000;

/// Bounds the memory that decoding a token takes, in proportion to the ring.
constexpr std::size_t intervals_per_arc_max = 256;

KeyName base_key(std::string bucket, const CursorBase& base) {
  return {std::move(bucket), std::to_string(base.stored) + "-" + std::to_string(base.id)};
}

Failure base_failure(Failure failure, std::string_view action) {
  failure.detail = "cannot " + std::string(action) + " the watch position in bucket " +
                   std::string(CursorIssuer::base_bucket) + ": " + failure.detail;
  failure.indeterminate = false;  // of no consequence to the client
  return failure;
}

Failure base_unusable(const std::string& why) {
  Failure failure;
  failure.code = FailureCode::cursor_too_old;
  failure.detail = why + ": list the bucket and watch from now, or watch with since=0";
  return failure;
}

Failure base_expired() { return base_unusable("the cursor has expired"); }

}  // namespace

CursorIssuer::CursorIssuer(Collaborators with, Coordinator& coordinator, std::string bucket,
                           std::string prefix)
    : with_(with),
      coordinator_(coordinator),
      bucket_(std::move(bucket)),
      prefix_(std::move(prefix)) {}

Task<Outcome<std::string>> CursorIssuer::issue(FeedCursor position, Instant deadline) {
  std::string whole = encode(position);
  if (whole.size() <= token_size_max) co_return whole;
  if (std::optional<std::string> token = relative_token(position)) co_return *std::move(token);

  const CursorBase reference{with_.loop.random().next(), position.made};
  Put put;
  std::string bucket = bucket_for(position);
  put.name = base_key(bucket, reference);
  put.value = SharedBytes(std::string(whole));
  put.content_type = "text/plain";
  put.w = majority_of_each;
  put.deadline = deadline;
  put.terms.sloppy = false;  // so that every majority read finds it
  put.ttl_seconds = base_ttl_seconds + with_.metadata.view()->bucket(bucket_).history_seconds;
  const Outcome<Written> written = co_await coordinator_.put(std::move(put));
  if (!written && fits_request_line(whole)) co_return whole;
  if (!written) co_return base_failure(written.error(), "store");
  const FeedCursor relative = relative_to(position, position, reference);
  base_.emplace(Base{reference, std::move(whole), std::move(bucket)});
  co_return encode(relative);
}

Task<Outcome<FeedCursor>> CursorIssuer::resolve(std::string token, Instant deadline) {
  Outcome<FeedCursor> cursor = decode(token);
  if (!cursor || !cursor->base) co_return cursor;
  const CursorBase reference = *cursor->base;
  Get get;
  std::string bucket = bucket_for(*cursor);
  get.name = base_key(bucket, reference);
  get.r = majority_of_each;
  get.deadline = deadline;
  const Placed placed = place(with_.metadata.view(), get.name);
  const bool remote = !std::ranges::all_of(placed.replicas.reads, [&](NodeId node) {
    return placed.view->same_region(node, with_.self);
  });
  const Outcome<Found> found = co_await coordinator_.get(std::move(get));
  // The link may be down for days, so a retry would not help the client.
  if (!found && remote && cursor->region != placed.view->region_of(with_.self))
    co_return base_unusable("the cursor was issued in another region, which does not respond");
  if (!found) co_return base_failure(found.error(), "read");
  if (found->values.empty()) co_return base_expired();
  const std::string_view encoded = found->values.front().value.view();
  Outcome<FeedCursor> stored = decode(encoded);
  if (!stored || stored->arc_count != cursor->arc_count) co_return base_expired();
  base_.emplace(Base{reference, std::string(encoded), std::move(bucket)});
  co_return resolved_with(*std::move(cursor), *std::move(stored));
}

bool CursorIssuer::fits_request_line(const std::string& token) const {
  return token.size() + 3 * prefix_.size() <= request_line_room;
}

std::optional<std::string> CursorIssuer::relative_token(const FeedCursor& position) const {
  if (!base_ || position.made >= base_->reference.stored + base_reuse_seconds) return std::nullopt;
  if (base_->bucket != bucket_for(position)) return std::nullopt;
  const Outcome<FeedCursor> base = decode(base_->encoded);
  if (!base || base->arc_count != position.arc_count) return std::nullopt;
  std::string token = encode(relative_to(position, *base, base_->reference));
  if (token.size() > token_size_max) return std::nullopt;
  return token;
}

std::string CursorIssuer::encode(const FeedCursor& cursor) const {
  return with_.metadata.view()->founding_mark().mark_cursor(
      encode_cursor(cursor, bucket_, prefix_));
}

Outcome<FeedCursor> CursorIssuer::decode(std::string_view token) const {
  const std::shared_ptr<const cluster::View> view = with_.metadata.view();
  const std::size_t arcs = view->ring().arc_count();
  const std::size_t limit = std::max(DotSet::interval_count_max, arcs * intervals_per_arc_max);
  Result<FeedCursor> cursor =
      decode_cursor(cluster::unmarked_cursor(token), bucket_, prefix_, limit);
  if (!cursor) return invalid_request(cursor.error().message);
  if (!view->founding_mark().accepts_cursor(token))
    return base_unusable(cluster::foreign_cursor_text);
  return *std::move(cursor);
}

std::string CursorIssuer::bucket_for(const FeedCursor& cursor) const {
  if (!cursor.region) return std::string(base_bucket);
  return with_.metadata.view()->internal_bucket(base_bucket, *cursor.region);
}

}  // namespace ouro::kv
