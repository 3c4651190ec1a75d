#include "tests/node/timed_operations.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::node {
namespace {

constexpr Duration timed_timeout = std::chrono::seconds(2);
constexpr const char* timed_bucket = "timed";
constexpr WallTime timed_second = 1'000'000;
/// A node goes by its own clock within the tolerance and half of a probe's round trip.
constexpr WallTime timed_slack = 2 * timed_second;

kv::Put timed_put(const std::string& key, std::string value) {
  return {{timed_bucket, key}, SharedBytes(std::move(value)), "text/plain", {}, {}, {}};
}

bool is_about(WallTime time, WallTime from, WallTime to) {
  return time + timed_slack >= from && time <= to + timed_slack;
}

}  // namespace

TimedOperations::TimedOperations(SimCluster& cluster, std::uint64_t seed)
    : cluster_(cluster), random_(seed), witness_(cluster) {}

NodeId TimedOperations::some_node() {
  return cluster_.nodes()[random_.below(cluster_.nodes().size())];
}

Task<bool> TimedOperations::step(std::string id) {
  const std::uint64_t choice = random_.below(4);
  if (choice == 0 && !leases_.empty())
    return read_lease(leases_[random_.below(leases_.size())], some_node(), false);
  if (choice == 1 && !orders_.empty()) return retry_order();
  if (choice == 2) return write_and_delete_order(std::move(id));
  return write_lease(std::move(id));
}

Task<std::optional<kv::Written>> TimedOperations::put(kv::Put request, RequestScope* scope) {
  const NodeId at = some_node();
  if (!cluster_.running(at)) co_return std::nullopt;
  const RequestScope drawn = draw_scope(cluster_, at, random_);
  request.terms.scope = drawn.scope;
  if (scope != nullptr) *scope = drawn;
  const auto written = co_await cluster_.put(at, std::move(request), timed_timeout);
  if (!written || !*written) co_return std::nullopt;
  co_return **written;
}

Task<bool> TimedOperations::write_lease(std::string id) {
  constexpr std::array<std::uint64_t, 6> ttls{1, 8, 45, 200, 3600, 90 * 24 * 3600};
  // Large enough for flushes and compactions to come by.
  kv::Put request = timed_put("lease/" + id, std::string(random_.below(4000), 'v'));
  request.ttl_seconds = ttls[random_.below(ttls.size())];
  if (random_.one_in(3)) request.terms.idempotency_key = id;
  Lease lease{request.name.key, *request.ttl_seconds * timed_second, cluster_.clock().wall()};
  const Instant began = cluster_.clock().now();
  const std::optional<kv::Written> written = co_await put(std::move(request), &lease.scope);
  if (!written) co_return false;
  lease.acknowledged = cluster_.clock().wall();
  lease.judged = witness_.time_was_known(began);
  lease.on_majority = lease.scope.had_majority(*written);
  if (lease.judged && lease.on_majority && lease.ttl >= 45 * timed_second && random_.one_in(2))
    co_await keep_lease(lease, written->context);
  leases_.push_back(std::move(lease));
  co_return true;
}

Task<void> TimedOperations::keep_lease(Lease& lease, std::string context) {
  kv::Put request = timed_put(lease.key, "kept");
  request.terms.keep_ttl = true;
  if (random_.one_in(2)) request.context = std::move(context);
  if (random_.one_in(3)) request.terms.idempotency_key = "keep " + lease.key;
  const Instant began = cluster_.clock().now();
  for (std::uint64_t left = 1 + random_.below(2); left > 0; --left) {
    const NodeId at = some_node();
    if (!cluster_.running(at)) continue;
    // The write must find the value whose expiry it keeps.
    const RequestScope own{lease.scope.scope, cluster_.region_of(at)};
    request.terms.scope = own.intersects(lease.scope) ? own.scope : cluster::Scope::each;
    const auto written = co_await cluster_.put(at, request, timed_timeout);
    if (written && !*written && !written->error().indeterminate) continue;
    // Without a response the write may be executed at any later time, even after the expiry.
    lease.judged = lease.judged && written && *written && witness_.time_was_known(began);
    lease.kept = true;
  }
}

Task<bool> TimedOperations::read_lease(Lease lease, NodeId at, bool settled) {
  if (!cluster_.running(at)) co_return false;
  const Instant began = cluster_.clock().now();
  const WallTime began_wall = cluster_.clock().wall();
  const RequestScope scope = settled ? RequestScope() : draw_scope(cluster_, at, random_);
  kv::Get request{{timed_bucket, lease.key}, {}, {}, {}, scope.scope};
  if (settled) request.r = 1;
  const auto read = co_await cluster_.get(at, std::move(request), timed_timeout);
  if (!read || !*read) co_return false;
  const bool overlaps =
      lease.on_majority && scope.had_majority(**read) && scope.intersects(lease.scope);
  if (lease.judged && witness_.time_was_known(began))
    judge(lease, **read, began_wall, settled || overlaps);
  co_return true;
}

void TimedOperations::judge(const Lease& lease, const kv::Found& found, WallTime began,
                            bool must_find) {
  const std::string which = lease.key + ", written at " + std::to_string(lease.sent / 1000) +
                            " with a TTL of " + std::to_string(lease.ttl / timed_second) +
                            " s and read at " + std::to_string(began / 1000) + ", ";
  if (must_find && cluster_.clock().wall() + timed_slack < lease.sent + lease.ttl) {
    ++checked_.live;
    if (found.values.empty()) wrong_.push_back(which + "is gone before its time");
  }
  if (began > lease.acknowledged + lease.ttl + timed_slack) {
    ++checked_.expired;
    if (!found.values.empty()) wrong_.push_back(which + "is shown after its time");
  }
  for (const kv::FoundValue& value : found.values) {
    if (lease.kept) ++checked_.kept;
    if (!is_about(value.expires, lease.sent + lease.ttl, lease.acknowledged + lease.ttl))
      wrong_.push_back(which + "expires at " + std::to_string(value.expires / 1000));
    if (!lease.kept && !is_about(value.modified, lease.sent, lease.acknowledged))
      wrong_.push_back(which + "is dated " + std::to_string(value.modified / 1000));
  }
}

Task<bool> TimedOperations::write_and_delete_order(std::string id) {
  Order order{timed_put("order/" + id, id)};
  order.put.terms.idempotency_key = id;
  const Instant began = cluster_.clock().now();
  std::optional<kv::Written> written = co_await put(order.put);
  if (!written) written = co_await put(order.put);
  if (!written) co_return false;
  const bool dated_right = witness_.time_was_known(began);
  const NodeId at = some_node();
  if (!cluster_.running(at)) co_return false;
  kv::Remove remove{order.put.name, written->context, {}, {}};
  remove.terms.idempotency_key = "delete " + id;
  const auto removed = co_await cluster_.remove(at, std::move(remove), timed_timeout);
  if (!removed || !*removed) co_return false;
  order.judged = dated_right;
  orders_.push_back(std::move(order));
  co_return true;
}

Task<bool> TimedOperations::retry_order() {
  const Order order = orders_[random_.below(orders_.size())];
  const std::optional<kv::Written> written = co_await put(order.put);
  if (written && order.judged) ++checked_.retries;
  co_return written.has_value();
}

Task<void> TimedOperations::verify_order(std::string key, NodeId at) {
  const Instant began = cluster_.clock().now();
  kv::KeyName name{timed_bucket, key};
  const auto read = co_await cluster_.get(at, std::move(name), 1, timed_timeout);
  if (!read || !*read)
    wrong_.push_back(key + " cannot be read");
  else if (!(*read)->values.empty() && witness_.time_was_known(began))
    wrong_.push_back(key + " was deleted, and a retry of its write brought it back");
}

Task<void> TimedOperations::verify() {
  for (const NodeId at : cluster_.serving()) {
    for (const Lease& lease : leases_) {
      if (!lease.judged) continue;
      const bool read = co_await read_lease(lease, at, true);
      if (!read) wrong_.push_back(lease.key + " cannot be read");
    }
    for (const Order& order : orders_)
      if (order.judged) co_await verify_order(order.put.name.key, at);
  }
}

}  // namespace ouro::node
