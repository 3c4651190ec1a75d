#include "kv/maintenance/former_keys.hpp"

#include "kv/model/failure.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr Duration moved_within = std::chrono::seconds(5);

bool is_first_living_owner(const cluster::View& view, ArcId arc, NodeId self) {
  for (const NodeId owner : view.replicas(arc.arc, arc.n).reads)
    if (!view.node(owner)->lost) return owner == self;
  return false;
}

/// Of a value that has time left at `now`, rounded up; 0: for ever.
std::uint64_t seconds_left(const Sibling& value, WallTime now) {
  constexpr WallTime one = 1'000'000;
  return value.expires == 0 ? 0 : (value.expires - now + one - 1) / one;
}

Failure plain_value_in(cluster::BucketType type) {
  Failure failure;
  failure.code = FailureCode::wrong_type;
  failure.detail =
      "it is a plain value, and the bucket has type=" + std::string(cluster::name(type)) +
      ": to recover it, delete the bucket's other keys and set type=value; "
      "truncating the bucket discards it";
  return failure;
}

}  // namespace

struct FormerKeys::Key {
  KeyName name;
  Placed present;
  // Where it is in the former generation:
  ArcId arc;
  std::string data_key;

  Key(const std::shared_ptr<const cluster::View>& view, KeyName of)
      : name(std::move(of)), present(place(view, name)) {
    const cluster::BucketProperties& defaults = view->defaults();
    const ring::Token token = token_of_key(view->hash_seed(), name.bucket, defaults, name.key);
    arc = {view->arc_of(token), defaults.family(), view->ring().arc_count()};
    data_key = kv::data_key({token, name.bucket, present.bucket->former, name.key});
  }
};

bool FormerKeys::may_exist(const cluster::View& view) {
  return std::ranges::any_of(view.bucket_classes(),
                             [](const auto& bucket) { return bucket.second.former != 0; });
}

Task<Status> FormerKeys::move_all(std::shared_ptr<const cluster::View> view) {
  Status all;
  rejecting_.clear();
  for (const auto& bucket : view->parts().buckets) {
    if (bucket.second.former == 0) continue;
    const Status moved = co_await move_bucket(view, bucket.first);
    if (!moved) all = moved;
  }
  if (all || !rejecting_.empty()) retaining_ = rejecting_;
  co_return all;
}

Task<Status> FormerKeys::move_bucket(std::shared_ptr<const cluster::View> view,
                                     std::string bucket) {
  const std::string prefix = names_prefix(bucket, view->bucket(bucket).former);
  engine::Range names{prefix, prefix_end(prefix)};
  Status all;
  while (names.start != names.end) {
    auto work = [&db = parts_.db, names] {
      return rows_between(db, names_table, names, ScanLimits());
    };
    auto looking = on_lane<FoundKeys>(parts_.lane, std::move(work));
    const Result<FoundKeys> found = co_await std::move(looking);
    if (!found) co_return found.error();
    for (const std::string& row : found->keys) {
      if (closing_) co_return Error{ErrorCode::closed, "this node is shutting down"};
      if (parts_.with.metadata.view()->epoch() != view->epoch())
        co_return Error{ErrorCode::stale_epoch, "the owners of the keys may have changed"};
      const Key key(view, {bucket, row.substr(prefix.size())});
      if (!is_first_living_owner(*view, key.arc, parts_.with.self)) continue;
      const Status moved = co_await move_key(key);
      if (!moved) all = moved;
    }
    names.start = found->end;
  }
  co_return all;
}

Task<Status> FormerKeys::move_key(const Key& key) {
  const Collaborators& with = parts_.with;
  co_await with.governor.admit(Governor::item_cost);
  const Result<LocalObject> local = co_await with.reader.read(key.arc, key.data_key, Deadline());
  if (!local) co_return local.error();
  const cluster::Conflicts conflicts = key.present.view->defaults().conflicts;
  const TimeSpan time = with.clocks.span();
  const std::vector<const Sibling*> values = shown(local->object.live, conflicts, time.earliest);
  if (values.empty()) co_return Status();
  // The key is removed as a whole below, which must not take a value that is only hidden.
  if (shown(local->object.live, conflicts, time.steady).size() > values.size())
    co_return Error{ErrorCode::busy, "the clock used for expiry is not stable yet"};
  for (const Sibling* const value : values) {
    co_await with.governor.admit(value->value.size());
    const Outcome<void> written = co_await write_anew(key, *value);
    if (written) continue;
    if (written.error().retryable) co_return Error{ErrorCode::busy, written.error().detail};
    parts_.refused(key.name, written.error());
    rejecting_ = key.name.bucket;
    co_return Status();
  }
  LocalWrite removal;  // anti-entropy spreads it
  removal.arc = key.arc;
  removal.data_key = key.data_key;
  removal.context = live_dots(local->object);
  removal.epoch = with.metadata.view()->epoch();
  const Result<Coordinated> removed = co_await with.homes.coordinate(std::move(removal));
  if (!removed) co_return removed.error();
  co_return Status();
}

// As with last-writer-wins, a key that the strong bucket has keeps its value.
Task<Outcome<void>> FormerKeys::write_strong(const Key& key, const Sibling& value) {
  const Instant deadline = parts_.with.loop.clock().now() + moved_within;
  const WallTime now = parts_.with.time();
  if (expired(value, now)) co_return too_late(0, 1, false);
  Put put{key.name, value.value, value.content_type, std::nullopt, std::nullopt, deadline};
  put.meta = value.meta;
  put.ttl_seconds = seconds_left(value, now);
  put.terms.idempotency_key = "former " + to_string(value.dot);
  const Outcome<bool> created = co_await parts_.create_strong(std::move(put));
  if (!created) co_return created.error();
  if (!*created) parts_.with.statistics.lww_discarded.add();
  co_return Outcome<void>();
}

Task<Outcome<void>> FormerKeys::write_anew(const Key& key, const Sibling& value) {
  if (key.present.bucket->conflicts == cluster::Conflicts::strong)
    co_return co_await write_strong(key, value);
  // A former generation followed the defaults, which have no type.
  if (key.present.bucket->type != cluster::BucketType::value)
    co_return plain_value_in(key.present.bucket->type);
  const Instant deadline = parts_.with.loop.clock().now() + moved_within;
  // It gets a new stamp, by which it would win against what was written after it.
  if (key.present.bucket->conflicts == cluster::Conflicts::lww) {
    Get get{key.name, std::nullopt, deadline};
    const Outcome<Found> found = co_await parts_.coordinator.get(std::move(get));
    if (!found) co_return found.error();
    if (!found->values.empty() && found->values.front().modified >= date_of(value)) {
      parts_.with.statistics.lww_discarded.add();
      co_return Outcome<void>();
    }
  }
  const WallTime now = parts_.with.time();
  if (expired(value, now)) co_return too_late(0, 1, false);  // move_key() decides next time
  // It replaces nothing, and is refused if the bucket was truncated meanwhile.
  const std::string context = context_token(key.present, DotSet());
  Put put{key.name, value.value, value.content_type, context, std::nullopt, deadline};
  put.meta = value.meta;
  put.ttl_seconds = seconds_left(value, now);
  // Its client may have sent it again since, and so may this node.
  put.terms.idempotency_key = value.idempotency_key;
  put.terms.attempt = Attempt::replay;
  if (value.idempotency_key.empty()) put.terms.idempotency_key = "former " + to_string(value.dot);
  const Outcome<Written> written = co_await parts_.coordinator.put(std::move(put));
  if (!written) co_return written.error();
  co_return Outcome<void>();
}

}  // namespace ouro::kv
