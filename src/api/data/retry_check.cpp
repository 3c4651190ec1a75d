#include "api/data/retry_check.hpp"

#include "base/hash.hpp"
#include "base/quorum_counts.hpp"
#include "kv/model/failure.hpp"
#include "kv/model/fenced_retries.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

// The write is executed under a later view, in which the lock may have given way to a fence.
const cluster::RestoreLock* conversion_lock(const cluster::View& view, std::string_view bucket) {
  const cluster::RestoreLocks locks = view.restore_locks(bucket);
  return !locks.empty() && locks.front().converts ? &locks.front() : nullptr;
}

}  // namespace

std::string fenced_request_key(std::string_view bucket, std::string_view name) {
  // The hash comes first, so that a default placement cannot make the list one partition.
  return std::string(name).append("/").append(bucket);
}

bool may_be_fenced(const Services& with, std::string_view bucket, std::string_view key) {
  if (key.empty()) return false;
  const auto view = with.metadata.view();
  if (conversion_lock(*view, bucket) != nullptr) return true;
  const cluster::RetryFence* const fence = view->retry_fence(bucket);
  return fence != nullptr && kv::judge_by_fence(*fence, kv::parse_session_key(key),
                                                with.clock.wall()) != kv::FenceVerdict::passes;
}

Task<std::optional<Problem>> problem_with_retry(const Services& with, std::string_view bucket,
                                                std::string_view key, Instant deadline) {
  const auto view = with.metadata.view();
  if (const cluster::RestoreLock* const lock = conversion_lock(*view, bucket))
    co_return problem_of(kv::being_restored(std::string(bucket), *lock));
  const cluster::RetryFence* const fence = view->retry_fence(bucket);
  if (fence == nullptr) co_return std::nullopt;
  const kv::SessionTag tag = kv::parse_session_key(key);
  const kv::FenceVerdict verdict = kv::judge_by_fence(*fence, tag, with.clock.wall());
  if (verdict == kv::FenceVerdict::passes) co_return std::nullopt;
  if (verdict == kv::FenceVerdict::too_old_if_listed) {
    kv::KeyName name{std::string(kv::fenced_requests_bucket),
                     fenced_request_key(bucket, kv::fenced_request_name(hash64(key), !tag))};
    kv::Get get{std::move(name), cluster::quorum_majority, deadline, cluster::quorum_majority,
                cluster::Scope::local};
    const kv::Outcome<kv::Found> listed = co_await with.coordinator.get(std::move(get));
    if (!listed) co_return problem_of(listed.error());
    if (listed->values.empty()) co_return std::nullopt;
  }
  Problem problem(409, "attempt_too_old",
                  "the bucket was converted, and may have applied a write with this idempotency "
                  "key before; this attempt was not applied. Read the key to learn the outcome");
  if (tag) problem.birth = std::max(with.clock.wall(), fence->birth + 1);
  co_return problem;
}

}  // namespace ouro::api
