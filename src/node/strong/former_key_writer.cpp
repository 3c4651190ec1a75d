#include "node/strong/former_key_writer.hpp"

#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::node {

Task<kv::Outcome<bool>> create_strong_key(strong::Service& service, kv::Put put) {
  strong::Txn txn;
  txn.compare.push_back({.key = put.name.key, .exists = false});
  txn.then.push_back({.kind = strong::Operation::Kind::put,
                      .key = put.name.key,
                      .value = put.value,
                      .content_type = put.content_type,
                      .meta = put.meta,
                      .ttl_seconds = put.ttl_seconds});
  txn.restores = true;
  txn.idempotency_key = put.terms.idempotency_key;
  strong::Target target{.bucket = put.name.bucket, .deadline = put.deadline, .direct = true};
  const auto result = co_await service.execute(std::move(target), std::move(txn));
  if (result) co_return result->succeeded;
  // An earlier attempt was executed, with a longer TTL.
  if (result.error().code == strong::FailureCode::key_reused) co_return true;
  kv::Failure failure;
  failure.code = kv::FailureCode::invalid_argument;
  failure.retryable = result.error().retryable();
  failure.detail = result.error().detail;
  co_return failure;
}

}  // namespace ouro::node
