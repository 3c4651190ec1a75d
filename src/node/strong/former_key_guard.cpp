#include "node/strong/former_key_guard.hpp"

#include "runtime/coroutine.hpp"
#include "strong/model/rows.hpp"

#include <cstdint>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

using GuardedWrites = std::vector<kv::GuardedWrite>;

Task<Result<GuardedWrites>> prepare_branch(kv::FormerKeys& former, const strong::Target& target,
                                           const std::vector<strong::Operation>& branch,
                                           std::uint64_t default_ttl) {
  using Kind = strong::Operation::Kind;
  GuardedWrites writes;
  for (const strong::Operation& operation : branch) {
    if (operation.kind == Kind::get) continue;
    if (!operation.range) {
      writes.push_back({.name = {target.bucket, operation.key},
                        .replaces = true,
                        .needs_tombstone = operation.kind == Kind::remove || operation.lease ||
                                           operation.ttl_seconds.value_or(default_ttl) != 0});
      continue;
    }
    const strong::KeyRange bounds = strong::keys_of(*operation.range);
    engine::Range range{bounds.start, bounds.end};
    const auto keys = co_await former.keys_in(target.bucket, std::move(range), target.deadline);
    if (!keys) co_return keys.error();
    for (const std::string& key : *keys)
      writes.push_back({.name = {target.bucket, key}, .replaces = true});
  }
  const Status prepared = co_await former.prepare(writes, target.deadline);
  if (!prepared) co_return prepared.error();
  co_return writes;
}

}  // namespace

bool FormerKeyGuard::intercepts(const std::string& bucket) const {
  return former_.is_draining(*metadata_.view(), bucket);
}

Task<strong::Outcome<strong::TxnResult>> FormerKeyGuard::execute(strong::Target target,
                                                                 strong::Txn txn) {
  using strong::FailureCode;
  const std::uint64_t ttl = metadata_.view()->bucket(target.bucket).ttl_seconds;
  const std::string idempotency_key = txn.idempotency_key;
  Result<GuardedWrites> then = co_await prepare_branch(former_, target, txn.then, ttl);
  if (!then) co_return strong::Failure{FailureCode::key_busy, then.error().message};
  Result<GuardedWrites> otherwise = co_await prepare_branch(former_, target, txn.otherwise, ttl);
  if (!otherwise) co_return strong::Failure{FailureCode::key_busy, otherwise.error().message};
  target.direct = true;
  strong::Outcome<strong::TxnResult> result = co_await service_.execute(target, std::move(txn));
  if (!result) co_return result;
  GuardedWrites& executed = result->succeeded ? *then : *otherwise;
  for (kv::GuardedWrite& write : executed) write.idempotency_key = idempotency_key;
  const Status completed = co_await former_.complete(executed, target.deadline);
  if (!completed) co_return strong::Failure{FailureCode::timeout, completed.error().message, true};
  co_return result;
}

}  // namespace ouro::node
