#include "kv/coordinator/typed_orders.hpp"

#include "cluster/state/names.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/model/types/typed_write.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

namespace ouro::kv {
namespace {

using ParsedWrite = Outcome<std::shared_ptr<const TypedWrite>>;

Failure typed_failure(FailureCode code, std::string detail) {
  Failure failure;
  failure.code = code;
  failure.detail = std::move(detail);
  return failure;
}

bool has_operation(cluster::BucketType type, const WriteOrder& order) {
  const bool restores = order.update == Update::replace && order.terms.restored_expiry;
  if (order.is_record) return false;
  switch (type) {
    case cluster::BucketType::document:
      return order.update == Update::replace || order.update == Update::patch;
    case cluster::BucketType::counter:
      return order.removes || restores || order.update == Update::add;
    case cluster::BucketType::set:
      return (order.removes || restores || order.update == Update::member) && order.value.empty() &&
             split_member_key(order.name.key);
    default:
      return order.update == Update::replace;
  }
}

ParsedWrite document_write(const WriteOrder& order, const cluster::BucketProperties& bucket) {
  DocumentLimits limits;
  limits.bytes = std::min<std::uint64_t>(limits.bytes, bucket.value_max);
  if (order.terms.restored_expiry) limits = restored_document_limits;
  const bool replaces = order.update == Update::replace;
  Outcome<DocumentPatch> patch = parse_document_patch(order.value, replaces, limits);
  if (!patch) return patch.error();
  return std::make_shared<const TypedWrite>(
      TypedWrite{std::move(*patch), !replaces || order.terms.keep_ttl});
}

ParsedWrite counter_write(const WriteOrder& order) {
  using Limits = std::numeric_limits<std::int64_t>;
  CounterUpdate update;
  update.resets = order.update != Update::add;
  if (!order.removes) {
    update.amount = parse_decimal(order.value);
    if (!update.amount)
      return typed_failure(FailureCode::bad_body, "a counter's amount must be a decimal integer");
    if (!update.resets && (update.amount < Limits::min() || update.amount > Limits::max()))
      return typed_failure(FailureCode::overflow, "the amount is outside the signed 64-bit range");
  }
  return std::make_shared<const TypedWrite>(TypedWrite{update, !update.resets});
}

}  // namespace

ParsedWrite typed_write_of(const WriteOrder& order, const cluster::BucketProperties& bucket) {
  const auto has_type = [&] {
    return "bucket " + order.name.bucket + " has type=" + std::string(name(bucket.type));
  };
  // The bucket may be about to change its type. check_sizes() makes the write wait for that.
  if (!order.removes && !cluster::takes_values(bucket)) return std::shared_ptr<const TypedWrite>();
  if (!has_operation(bucket.type, order))
    return typed_failure(FailureCode::wrong_type, has_type() + ", which lacks this operation");
  if (bucket.type != cluster::BucketType::value && order.context)
    return typed_failure(FailureCode::bad_context,
                         has_type() + ", which merges writes by itself and takes no context");
  if (bucket.type == cluster::BucketType::counter) return counter_write(order);
  if (bucket.type == cluster::BucketType::document && !order.removes)
    return document_write(order, bucket);
  return std::shared_ptr<const TypedWrite>();
}

}  // namespace ouro::kv
