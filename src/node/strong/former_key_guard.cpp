#include "node/strong/former_key_guard.hpp"

#include "runtime/coroutine.hpp"
#include "strong/model/rows.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

struct GuardedBranch {
  std::vector<kv::GuardedWrite> writes;
  bool complete = true;  ///< `writes` has all former keys of the deleted ranges.
};

Task<Result<GuardedBranch>> prepare_branch(kv::FormerKeys& former, const strong::Target& target,
                                           const std::vector<strong::Operation>& branch,
                                           std::uint64_t default_ttl) {
  using Kind = strong::Operation::Kind;
  GuardedBranch guarded;
  std::vector<kv::GuardedWrite>& writes = guarded.writes;
  for (const strong::Operation& operation : branch) {
    if (operation.kind == Kind::get) continue;
    if (!operation.range) {
      writes.push_back({.name = {target.bucket, operation.key},
                        .removes = operation.kind == Kind::remove,
                        .replaces = true,
                        .needs_tombstone = operation.kind == Kind::remove || operation.lease ||
                                           operation.ttl_seconds.value_or(default_ttl) != 0});
      continue;
    }
    const strong::KeyRange bounds = strong::keys_of(*operation.range);
    engine::Range range{bounds.start, bounds.end};
    const auto listed = co_await former.keys_in(target.bucket, std::move(range), target.deadline);
    if (!listed) co_return listed.error();
    guarded.complete = guarded.complete && listed->complete;
    for (const std::string& key : listed->keys)
      writes.push_back({.name = {target.bucket, key}, .removes = true, .replaces = true});
  }
  const Status prepared = co_await former.prepare(writes, target.deadline);
  if (!prepared) co_return prepared.error();
  co_return guarded;
}

struct RoutedTxn {
  strong::Target target;
  strong::Txn txn;
  Task<strong::Outcome<strong::TxnResult>> execution;  ///< Not yet started.
};

Task<strong::Outcome<strong::TxnResult>> execute_guarded(kv::FormerKeys& former, RoutedTxn routed,
                                                         std::uint64_t ttl) {
  using strong::FailureCode;
  const strong::Target& target = routed.target;
  const strong::Txn& txn = routed.txn;
  Result<GuardedBranch> then = co_await prepare_branch(former, target, txn.then, ttl);
  if (!then) co_return strong::Failure{FailureCode::key_busy, then.error().message};
  Result<GuardedBranch> otherwise = co_await prepare_branch(former, target, txn.otherwise, ttl);
  if (!otherwise) co_return strong::Failure{FailureCode::key_busy, otherwise.error().message};
  strong::Outcome<strong::TxnResult> result = co_await std::move(routed.execution);
  if (!result) co_return result;
  GuardedBranch& executed = result->succeeded ? *then : *otherwise;
  for (kv::GuardedWrite& write : executed.writes) write.idempotency_key = txn.idempotency_key;
  const Status completed = co_await former.complete(executed.writes, target.deadline);
  if (!completed) co_return strong::Failure{FailureCode::timeout, completed.error().message, true};
  result->may_return =
      !executed.complete || std::ranges::any_of(executed.writes, &kv::GuardedWrite::may_return);
  co_return result;
}

}  // namespace

bool FormerKeyGuard::intercepts(const std::string& bucket) const {
  return former_.is_draining(*metadata_.view(), bucket);
}

Task<strong::Outcome<strong::TxnResult>> FormerKeyGuard::execute(strong::Target target,
                                                                 strong::Txn txn) {
  const std::uint64_t ttl = metadata_.view()->bucket(target.bucket).ttl_seconds;
  target.direct = true;
  // Routed before any wait, so that a retry cannot follow the bucket past a conversion.
  auto execution = service_.execute(target, txn);
  return execute_guarded(former_, {std::move(target), std::move(txn), std::move(execution)}, ttl);
}

}  // namespace ouro::node
