#include "kv/coordinator/write_terms.hpp"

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
  }
  if (w && terms.pw && *terms.pw > *w)
    return invalid_request("pw is " + std::to_string(*terms.pw) + " and w is " +
                           std::to_string(*w) + ", but pw must not exceed w: raise w or lower pw");
  demands.w = std::max(demands.w, demands.pw);
  return demands;
}

Lookup lookup_of(const WriteOrder& order, const Placed& placed, const WriteDemands& demands) {
  // The expiry is fixed with the dot, so votes would come too late. A context does not help: it
  // names the replaced values without their expiries, and may name one that only one replica has.
  const bool always_keeps = order.update == Update::patch || order.update == Update::add;
  if (order.terms.keep_ttl && !always_keeps) return Lookup::all;
  // A repeated write could show strict readers a replaced value again.
  if (!order.context && is_strict_write(demands.pw, placed.replicas.writes.size()))
    return Lookup::majority;
  // An earlier attempt may have gone through another node.
  if (!order.terms.idempotency_key.empty()) return Lookup::reachable;
  // A typed write is never repeated: that would count an increment twice, or erase fields.
  if (const cluster::BucketType type = placed.bucket->type; type != cluster::BucketType::value)
    return order.removes || type == cluster::BucketType::document ? Lookup::reachable
                                                                  : Lookup::none;
  // With require_context the write was accepted because there was nothing to replace.
  const bool repeatable = !order.context && !placed.bucket->require_context;
  return repeatable && demands.w > 1 && placed.view->feature_level() >= 3 ? Lookup::votes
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
  if (!terms.keep_ttl || feature_level >= 3) return std::nullopt;
  return invalid_request(
      "keeping a key's TTL needs feature level 3: once all nodes run this release, raise it (ouro "
      "cluster feature-level 3)");
}

std::uint64_t ttl_of(const WriteOrder& order, const cluster::BucketProperties& bucket) {
  return order.ttl_seconds.value_or(bucket.ttl_seconds);
}

}  // namespace ouro::kv
