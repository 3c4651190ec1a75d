// The Service of a data loop: validates requests and sends each to the shard that decides it.
#include "kv/model/index/query.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/semaphore.hpp"
#include "strong/factory.hpp"
#include "strong/model/encoding.hpp"
#include "strong/service/index_queries.hpp"
#include "strong/service/listing.hpp"
#include "strong/service/log_survey.hpp"
#include "strong/service/shard_client.hpp"
#include "strong/service/shard_feed.hpp"
#include "strong/service/table_census.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

namespace ouro::strong {
namespace {

using CallKind = RetryState::Kind;

/// A wait for a lock is a series of calls, so that it can be stopped and follows a new leader.
constexpr Duration lock_wait_slice = std::chrono::milliseconds(1500);
constexpr std::uint64_t lock_wait_spread_ms = 256;
constexpr Duration lock_wait_timeout = std::chrono::milliseconds(500);
/// Adds a round trip to the leader and one from it to its majority.
constexpr Duration lock_wait_timeout_with_regions = std::chrono::milliseconds(1100);
constexpr Duration lock_wait_retry_pause = std::chrono::milliseconds(50);
/// Without a leader, each waiter pauses this long for every waiter of the loop. Together they then
/// retry 10,000 times a second at most, which leaves the loop free for the election.
constexpr Duration lock_retry_spacing = std::chrono::microseconds(100);
/// Half of a loop's client connections, so that waiters leave room for those who hold the locks.
constexpr std::size_t loop_lock_waits_max = 2048;
constexpr std::size_t listed_locks_max = 1000;

template <class T>
Task<Outcome<T>> failed(Failure failure) {
  co_return failure;
}

class RoutingService final : public LoopService {
 public:
  RoutingService(Router& router, const cluster::Metadata& metadata, Loop& loop)
      : client_(router, metadata, loop) {}

  void set_interceptor(WriteInterceptor& interceptor) override { interceptor_ = &interceptor; }

  Task<Outcome<TxnResult>> execute(Target target, Txn txn) override {
    const Outcome<BucketRoute> route = client_.route(target.bucket);
    if (auto failure = check_txn(txn, route ? route->limits : TxnLimits()))
      return failed<TxnResult>(std::move(*failure));
    if (!route) return failed<TxnResult>(route.error());
    if (auto failure = route->check_restore(txn); failure && !target.restoring)
      return failed<TxnResult>(std::move(*failure));
    CallKind kind = txn.idempotency_key.empty() ? CallKind::write : CallKind::idempotent;
    if (!traits_of(txn).writes) kind = CallKind::read;
    if (kind != CallKind::read && route->has_tables && target.tables.empty() && !target.restoring)
      return failed<TxnResult>(
          {FailureCode::wrong_type,
           "the bucket has type=dynamodb: write its items through the DynamoDB API"});
    if (kind != CallKind::read && !target.direct && !target.restoring && interceptor_ != nullptr &&
        interceptor_->intercepts(target.bucket))
      return interceptor_->execute(std::move(target), std::move(txn));
    txn.restores = txn.restores || target.restoring;
    ShardAddress home = route->address(home_of(txn, route->layout));
    SharedBytes request = route->encode(TxnCall{
        std::move(txn), client_.clock().wall(), {}, std::move(target.tables), target.restoring});
    return call<TxnResult>({.to = std::move(home),
                            .request = std::move(request),
                            .kind = kind,
                            .deadline = target.deadline,
                            .yields_to_restore = !target.restoring});
  }

  Task<Outcome<Lease>> grant_lease(Target target, std::uint64_t ttl_seconds,
                                   Caller caller) override {
    if (ttl_seconds < 1 || ttl_seconds > lease_ttl_seconds_max)
      return failed<Lease>({FailureCode::bad_ttl, "the TTL of a lease must be 1 to " +
                                                      std::to_string(lease_ttl_seconds_max) +
                                                      " seconds"});
    return call_first<Lease>(target, GrantCall{ttl_seconds, std::move(caller)}, CallKind::write);
  }

  Task<Outcome<Lease>> renew_lease(Target target, Revision lease, Caller caller) override {
    return call_first<Lease>(target, LeaseCall{LeaseCall::Action::renew, lease, std::move(caller)},
                             CallKind::idempotent);
  }

  Task<Outcome<Lease>> show_lease(Target target, Revision lease) override {
    return call_first<Lease>(target, LeaseCall{LeaseCall::Action::show, lease}, CallKind::read);
  }

  Task<Outcome<void>> revoke_lease(Target target, Revision lease, Caller caller) override {
    return call_first<void>(target, LeaseCall{LeaseCall::Action::revoke, lease, std::move(caller)},
                            CallKind::write);
  }

  Task<Outcome<LockGrant>> acquire_lock(Target target, Acquire acquire) override {
    if (auto failure = check_lock_name(acquire.name)) co_return *failure;
    if (acquire.wait < Duration::zero() ||
        acquire.wait > std::chrono::seconds(lock_wait_seconds_max))
      co_return Failure{FailureCode::invalid_argument,
                        "wait must be 0 to " + std::to_string(lock_wait_seconds_max) + " seconds"};
    // At the limit, a request can still take a lock that is free.
    const bool waits = acquire.wait > Duration::zero();
    LoopSemaphore::Permit permit;
    if (waits) permit = lock_waits_.try_acquire(1);
    const bool admitted = permit.granted();
    const Instant until = client_.clock().now() + acquire.wait;
    const ShardRequest request = AcquireCall{acquire.name, acquire.lease, admitted, acquire.caller};
    Outcome<LockGrant> grant = co_await call_first<LockGrant>(target, request, CallKind::write);
    const bool held = grant ? grant->position != 0 : grant.error().code == FailureCode::lock_held;
    if (!held || !waits) co_return grant;
    if (!admitted || !grant)
      co_return Failure{FailureCode::overloaded,
                        "too many requests wait for locks on this node; retry later, or use "
                        "another node"};
    target.deadline += acquire.wait;
    co_return co_await await_lock(std::move(target), *grant, until, std::move(acquire.stop));
  }

  Task<Outcome<void>> release_lock(Target target, Fence fence, Caller caller) override {
    if (auto failure = check_lock_name(fence.lock)) return failed<void>(std::move(*failure));
    return call_first<void>(target, UnlockCall{std::move(fence), std::move(caller)},
                            CallKind::write);
  }

  Task<Outcome<HeldLock>> show_lock(Target target, std::string name) override {
    if (auto failure = check_lock_name(name)) co_return *failure;
    const ShardRequest request = LocksCall{name, 1};
    Outcome<HeldLocks> held = co_await call_first<HeldLocks>(target, request, CallKind::read);
    if (!held) co_return held.error();
    if (held->locks.empty() || held->locks[0].name != name)
      co_return Failure{FailureCode::lock_not_found, "the lock is not held"};
    co_return std::move(held->locks[0]);
  }

  Task<Outcome<HeldLocks>> list_locks(Target target, std::string after,
                                      std::size_t limit) override {
    if (!after.empty())
      if (auto failure = check_lock_name(after)) return failed<HeldLocks>(std::move(*failure));
    if (limit < 1 || limit > listed_locks_max)
      return failed<HeldLocks>({FailureCode::invalid_argument,
                                "limit must be 1 to " + std::to_string(listed_locks_max)});
    return call_first<HeldLocks>(target, LocksCall{after + '\0', static_cast<std::uint32_t>(limit)},
                                 CallKind::read);
  }

  Task<Outcome<Listing>> list(Target target, List list) override {
    Outcome<BucketRoute> route = client_.route(target.bucket);
    if (!route) return failed<Listing>(route.error());
    if (auto failure = route->check_restore(TxnRange{list.prefix, list.start, list.end});
        failure && !target.restoring)
      return failed<Listing>(std::move(*failure));
    route->restoring = target.restoring;
    route->listed_tables = std::move(target.tables);
    return list_keys(client_, std::move(*route), std::move(list), target.deadline);
  }

  Task<Outcome<std::unique_ptr<Feed>>> watch(Target target, Watch watch) override {
    Outcome<BucketRoute> route = client_.route(target.bucket);
    if (!route) return failed<std::unique_ptr<Feed>>(route.error());
    if (auto failure = route->check_restore(watch.prefix); failure && !target.restoring)
      return failed<std::unique_ptr<Feed>>(std::move(*failure));
    return open_feed(subscriptions_, std::move(*route), std::move(watch), target.deadline);
  }

  Task<Outcome<std::map<std::uint32_t, ShardHistory>>> history(Target target) override {
    return survey_history(client_, std::move(target.bucket), target.deadline);
  }

  Task<Outcome<kv::QueryPage>> query(Target target, IndexQuery query) override {
    return query_index(client_, std::move(target), std::move(query));
  }

  Task<Outcome<IndexListing>> scan_index(Target target, IndexScan scan) override {
    return scan_index_rows(client_, std::move(target), std::move(scan));
  }

  Task<Outcome<Reserved>> reserve(Target target, std::string prefix, Reserve request) override {
    const Outcome<BucketRoute> route = client_.route(target.bucket);
    if (!route) return failed<Reserved>(route.error());
    // One leader decides for the keys of all shards, which takes one call and keeps their order.
    return call<Reserved>({route->address(route->layout.shards_of(prefix).front()),
                           encode_shard_request(std::move(request)), CallKind::read,
                           target.deadline});
  }

  Task<Outcome<std::vector<IndexProgress>>> index_progress(
      Target target, std::vector<std::uint64_t> indexes) override {
    return survey_indexes(client_, std::move(target), std::move(indexes));
  }

  Task<TableSurvey> survey_tables(Target target) override {
    return take_table_census(client_, std::move(target));
  }

  Task<Outcome<std::vector<StreamPage>>> read_stream(Target target, std::vector<unsigned> shards,
                                                     StreamCall request) override {
    return read_stream_pages(client_, std::move(target), std::move(shards), request);
  }

  Task<Outcome<Inventory>> inventory(Target target, unsigned shard, InventoryCall page) override {
    const Outcome<BucketRoute> route = client_.route(target.bucket);
    if (!route) return failed<Inventory>(route.error());
    return call<Inventory>({route->address(shard), encode_shard_request(std::move(page)),
                            CallKind::read, target.deadline});
  }

  Task<void> close() override { return client_.close(); }

 private:
  /// Polls a place in a lock's queue until it holds the lock, or until `until`.
  Task<Outcome<LockGrant>> await_lock(Target target, LockGrant grant, Instant until,
                                      std::stop_token stop) {
    Clock& clock = client_.clock();
    Instant heard_at = clock.now();
    while (grant.position != 0 && !stop.stop_requested() && !client_.closed()) {
      const Instant now = clock.now();
      if (now >= until) break;
      const Outcome<BucketRoute> route = client_.route(target.bucket);
      if (!route) co_return route.error();
      // Slices differ, so that waiters that began together do not keep polling together.
      const Duration spread = std::chrono::milliseconds(grant.token % lock_wait_spread_ms);
      const Duration slice = std::min(until - now, lock_wait_slice - spread);
      const auto wait_ms = std::chrono::ceil<std::chrono::milliseconds>(slice).count();
      const AwaitCall wait{grant.lease, grant.token, static_cast<std::uint32_t>(wait_ms)};
      const Duration pause = lock_retry_spacing * static_cast<Duration::rep>(lock_waits_.used());
      const Duration grace =
          route->has_regions ? lock_wait_timeout_with_regions : lock_wait_timeout;
      LeaderCall request{route->address(0), encode_shard_request(wait), CallKind::read,
                         std::min(target.deadline, now + slice + grace), pause};
      const Outcome<LockGrant> latest = co_await call<LockGrant>(std::move(request));
      if (latest) {
        grant = *latest;
        heard_at = clock.now();
        continue;
      }
      if (!latest.error().retryable()) co_return latest;
      // The place is logged, so a shard that is unavailable or full leaves the request queued.
      const bool full = latest.error().code == FailureCode::overloaded;
      if (full) heard_at = clock.now();
      if (clock.now() - heard_at >= feed_silence_max)
        co_return Failure{FailureCode::timeout,
                          "this node cannot learn whether the lock was granted; the lease keeps "
                          "its place: repeat the request, on another node if possible",
                          true};
      const Instant retry_at =
          std::max(clock.now() + lock_wait_retry_pause, full ? now + slice : now + pause);
      co_await sleep_until(clock, std::min(until, retry_at));
    }
    co_return grant;
  }

  template <class T>
  Task<Outcome<T>> call(LeaderCall request) {
    ShardResponse response = co_await client_.call(std::move(request));
    if constexpr (std::is_void_v<T>) {
      const Outcome<Acknowledged> done = expect_response<Acknowledged>(std::move(response));
      if (!done) co_return done.error();
      co_return Outcome<void>();
    } else {
      co_return expect_response<T>(std::move(response));
    }
  }

  /// Calls shard 0, which has the leases and locks.
  template <class T>
  Task<Outcome<T>> call_first(const Target& target, const ShardRequest& request, CallKind kind) {
    const Outcome<BucketRoute> route = client_.route(target.bucket);
    if (!route) return failed<T>(route.error());
    if (auto failure = route->check_restore(std::string_view()); failure && !target.restoring)
      return failed<T>(std::move(*failure));
    return call<T>({route->address(0), encode_shard_request(request), kind, target.deadline});
  }

  ShardClient client_;
  WriteInterceptor* interceptor_ = nullptr;
  Subscriptions subscriptions_{client_};
  LoopSemaphore lock_waits_{loop_lock_waits_max};
};

}  // namespace

std::unique_ptr<LoopService> make_service(Router& router, const cluster::Metadata& metadata,
                                          Loop& loop) {
  return std::make_unique<RoutingService>(router, metadata, loop);
}

}  // namespace ouro::strong
