#include "kv/coordinator/write_terms.hpp"

#include "base/feature.hpp"
#include "cluster/state/names.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/object.hpp"
#include "kv/model/targets.hpp"

#include <algorithm>
#include <string>

namespace ouro::kv {
namespace {

constexpr std::uint64_t ttl_seconds_max = std::uint64_t{100} * 365 * 24 * 3600;

std::optional<Failure> check_size(std::string_view what, std::size_t size, std::uint64_t most) {
  if (size <= most) return std::nullopt;
  return invalid_request(std::string(what) + " has " + std::to_string(size) +
                         " bytes; the limit is " + std::to_string(most));
}

/// As when the cluster changes: the write is begun anew at the next epoch.
Failure name_is_closed() {
  Failure failure;
  failure.code = FailureCode::stale_epoch;
  failure.retryable = true;
  failure.detail = "the bucket is being reconfigured or removed: try again";
  return failure;
}

std::size_t largest_of(const cluster::ListParts& lists) {
  std::size_t largest = 0;
  for (const std::span<const NodeId> list : lists) largest = std::max(largest, list.size());
  return largest;
}

/// What the quorum of a write tells about earlier writes.
struct Overlap {
  bool strict = false;       ///< It has a majority of primaries, and others to read from.
  bool other_votes = false;  ///< It needs a vote besides the coordinator's.
};

Overlap overlap_of(const Placed& placed, const WriteDemands& demands) {
  if (!placed.view->has_regions())
    return {is_strict_write(demands.pw, placed.replicas.writes.size()), demands.w > 1};
  const cluster::ListParts lists = write_lists(placed, placed.replicas.writes, demands);
  const std::size_t largest = largest_of(lists);
  if (lists.size() > 1) return {2 * demands.pw > largest, true};
  return {is_strict_write(demands.pw, largest), demands.w > 1};
}

}  // namespace

Outcome<WriteDemands> settle_terms(std::optional<unsigned> w, const WriteTerms& terms,
                                   const cluster::BucketProperties& bucket, std::size_t replicas) {
  const Outcome<std::size_t> votes = checked_quorum("w", w, bucket.w, replicas);
  if (!votes) return votes.error();
  WriteDemands demands;
  demands.w = *votes;
  demands.pw = terms.pw.value_or(bucket.pw);
  demands.durability = terms.durability.value_or(bucket.durability);
  demands.sloppy = terms.sloppy.value_or(bucket.sloppy);
  if (demands.pw > 0) {
    const Outcome<std::size_t> own = checked_quorum("pw", terms.pw, bucket.pw, replicas);
    if (!own) return own.error();
    demands.pw = *own;
  }
  if (w && terms.pw && terms.pw != majority_of_each && demands.pw > demands.w)
    return invalid_request("pw is " + std::to_string(demands.pw) + " and w is " +
                           std::to_string(demands.w) +
                           ", but pw must not exceed w: raise w or lower pw");
  demands.w = std::max(demands.w, demands.pw);
  return demands;
}

Outcome<WriteDemands> settle_terms(const WriteOrder& order, const Placed& placed) {
  const cluster::BucketProperties& bucket = *placed.bucket;
  const std::span<const NodeId> replicas = placed.replicas.writes;
  if (!placed.view->has_regions())
    return settle_terms(order.w, order.terms, bucket, replicas.size());
  const cluster::Scope scope = order.terms.scope.value_or(bucket.scope);
  const cluster::RegionId origin = order.origin.value_or(placed.view->first_region());
  const std::size_t largest = largest_of(placed.view->quorum_lists(replicas, scope, origin));
  cluster::BucketProperties capped;
  capped.w = std::min(bucket.w, static_cast<unsigned>(largest));
  capped.pw = std::min(bucket.pw, static_cast<unsigned>(largest));
  capped.durability = bucket.durability;
  capped.sloppy = bucket.sloppy;
  Outcome<WriteDemands> demands = settle_terms(order.w, order.terms, capped, largest);
  if (!demands) return demands;
  demands->scope = scope;
  demands->origin = origin;
  return demands;
}

WriteNeed write_need(const WriteOrder& order, const cluster::BucketProperties& bucket,
                     std::size_t replicas) {
  const unsigned asked = order.terms.pw.value_or(bucket.pw);
  const std::size_t pw = asked == 0 ? 0 : capped_quorum(asked, replicas);
  return {std::max(capped_quorum(order.w.value_or(bucket.w), replicas), pw), pw};
}

Lookup lookup_of(const WriteOrder& order, const Placed& placed, const WriteDemands& demands) {
  // The expiry is fixed with the dot, so votes would come too late. A context does not help: it
  // names the replaced values without their expiries, and may name one that only one replica has.
  const bool always_keeps = order.update == Update::patch || order.update == Update::add;
  if (order.terms.keep_ttl && !always_keeps) return Lookup::all;
  const Overlap overlap = overlap_of(placed, demands);
  // A repeated write could show strict readers a replaced value again.
  if (!order.context && overlap.strict) return Lookup::majority;
  // An earlier attempt may have gone through another node.
  if (!order.terms.idempotency_key.empty()) return Lookup::reachable;
  // A typed write is never repeated: that would count an increment twice, or erase fields.
  if (const cluster::BucketType type = placed.bucket->type; type != cluster::BucketType::value)
    return order.removes || type == cluster::BucketType::document ? Lookup::reachable
                                                                  : Lookup::none;
  // With require_context the write was accepted because there was nothing to replace.
  const bool repeatable = !order.context && !placed.bucket->require_context;
  return repeatable && overlap.other_votes && placed.view->supports(Feature::vote_contexts)
             ? Lookup::votes
             : Lookup::none;
}

engine::Durability on_disk(cluster::Durability durability) {
  switch (durability) {
    case cluster::Durability::memory:
      return engine::Durability::memory;
    case cluster::Durability::os:
      return engine::Durability::os;
    default:
      return engine::Durability::disk;
  }
}

std::optional<Failure> check_sizes(const WriteOrder& order,
                                   const cluster::BucketProperties& bucket) {
  if (!order.removes && !cluster::takes_values(bucket)) return name_is_closed();
  if (order.is_record) return check_size("the record", order.value.size(), record_size_max);
  const std::uint64_t value_max = order.terms.restored_expiry
                                      ? value_size_max
                                      : std::min<std::uint64_t>(bucket.value_max, value_size_max);
  if (auto wrong = check_size("the value", order.value.size(), value_max)) return wrong;
  if (auto wrong = check_size("the content type", order.content_type.size(), content_type_size_max))
    return wrong;
  if (auto wrong = check_size("the user metadata", order.meta.size(), meta_size_max)) return wrong;
  if (auto wrong = check_size("the idempotency key", order.terms.idempotency_key.size(),
                              idempotency_key_size_max))
    return wrong;
  if (order.ttl_seconds.value_or(0) > ttl_seconds_max)
    return invalid_request("the TTL may be at most " + std::to_string(ttl_seconds_max) +
                           " seconds; 0 means no expiry");
  return std::nullopt;
}

std::optional<Failure> check_level(const WriteTerms& terms, unsigned feature_level) {
  if (!terms.keep_ttl) return std::nullopt;
  const Status able = require(feature_level, Feature::keep_ttl, "keeping a key's TTL");
  if (able) return std::nullopt;
  return invalid_request(able.error().message);
}

std::uint64_t ttl_of(const WriteOrder& order, const cluster::BucketProperties& bucket) {
  return order.ttl_seconds.value_or(bucket.ttl_seconds);
}

}  // namespace ouro::kv
