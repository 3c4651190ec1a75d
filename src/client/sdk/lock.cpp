#include <ouro/sdk/lock.hpp>

#include "client/sdk/json_codec.hpp"
#include "client/sdk/lease_keeper.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>

namespace ouro::sdk {
namespace {

/// Returns the token. Repeating the request with the same lease keeps the place in the queue.
Outcome<std::string> queue_for_lock(Transport& transport, const std::string& target,
                                    const LeaseKeeper& lease,
                                    std::optional<std::chrono::seconds> wait) {
  using std::chrono::seconds;
  constexpr seconds request_wait_max{5};  // bounds the time to notice a node that hangs
  const TimePoint start = std::chrono::steady_clock::now();
  const seconds limit = std::max(wait.value_or(seconds::max()), seconds());
  seconds left = limit;
  bool indeterminate = false;
  const auto failure = [&indeterminate](const char* code, std::string message) {
    return Failure{indeterminate ? Failure::Kind::outcome_unknown : Failure::Kind::not_applied,
                   code, std::move(message)};
  };
  do {
    const seconds hold = std::min(left, request_wait_max);
    const Outcome<Response> response = transport.send(
        {.method = "POST",
         .target = target,
         .headers = {{"Content-Type", "application/json"}},
         .body = R"({"lease":")" + lease.id() + R"(","wait":)" + std::to_string(hold.count()) + "}",
         .writes = true,
         .sent_before = indeterminate,
         .hold = hold,
         .long_poll = hold > seconds()});
    if (!response) return response.error();
    indeterminate = response->after_indeterminate;
    if (!lease.valid())
      return failure("lease_not_found",
                     "the lease could not be renewed while waiting for the lock");
    if (response->status == 200) return decode_id(response->body, "token");
    left = limit - std::chrono::round<seconds>(std::chrono::steady_clock::now() - start);
  } while (left > seconds());
  return failure("lock_held",
                 "the lock is still held after " + std::to_string(limit.count()) + " s");
}

}  // namespace

Outcome<Lock> Lock::acquire(const Bucket& bucket, const std::string& name,
                            const LockOptions& options) {
  const Outcome<std::shared_ptr<LeaseKeeper>> granted =
      LeaseKeeper::grant(bucket.transport_, bucket.name_, {.ttl = options.ttl});
  if (!granted) return granted.error();
  Lock lock(bucket);  // from here on, a failure revokes the lease and so leaves the queue
  lock.fenced_.fence_ = {name, {}, *granted};
  lock.fenced_.transport_ = (*granted)->transport();
  Outcome<std::string> acquired = queue_for_lock(
      *lock.fenced_.transport_, key_path("locks", bucket.name_, name), **granted, options.wait);
  if (!acquired) return acquired.error();
  lock.fenced_.fence_.token = *std::move(acquired);
  return lock;
}

Lock::~Lock() { release(); }

const std::string& Lock::lease() const { return fenced_.fence_.lease->id(); }

bool Lock::held() const { return fenced_.fence_.lease->valid(); }

bool Lock::wait_until_lost(Milliseconds wait) const {
  return fenced_.fence_.lease->wait_until_invalid(wait);
}

Outcome<void> Lock::release() {
  return fenced_.fence_.lease ? fenced_.fence_.lease->revoke() : Outcome<void>();
}

}  // namespace ouro::sdk
