#include "tests/node/watch_audit.hpp"

#include "sim/run.hpp"

#include <algorithm>
#include <utility>

namespace ouro::node {
namespace {

// Each follows the kind of watch in the name of a check.
constexpr const char* watch_delivers = " delivers a write";
constexpr const char* watch_fails = " fails instead of delivering";
constexpr const char* watch_stays_open = " with a quorum stays open";
constexpr const char* waiter_stays_queued = "a waiter for a held lock stays queued";

std::string describe_watch(const WaitingClient& client) {
  std::string text = "the watch of " + client.watch.bucket + "/" + client.watch.prefix +
                     " on node " + std::to_string(to_integer(client.node));
  if (client.watch.poll_timeout)
    text += ", with polls of " + simulated_time(Instant(*client.watch.poll_timeout)) + ",";
  return text;
}

}  // namespace

WatchAudit::WatchAudit(SimCluster& cluster, std::uint64_t seed, CheckLog& log,
                       const QuorumProbes& quorums, const WaitingClients& waiting)
    : cluster_(cluster),
      transport_(cluster),
      random_(seed),
      log_(log),
      quorums_(quorums),
      waiting_(waiting),
      began_(cluster.clock().now()) {}

void WatchAudit::start(Duration time) {
  end_ = cluster_.clock().now() + time;
  for (const std::string& bucket : {quorums_.buckets().ordinary, quorums_.buckets().strong}) {
    if (bucket.empty()) continue;
    ++tasks_;
    sim::spawn(cluster_.scheduler(), sim::outside, write_regularly(bucket));
  }
  ++tasks_;
  sim::spawn(cluster_.scheduler(), sim::outside, audit());
}

Task<void> WatchAudit::write_regularly(std::string bucket) {
  Clock& clock = cluster_.clock();
  bool idle_written = false;
  while (clock.now() + watch_response_time_max < end_) {
    co_await write(bucket, busy_prefix);
    if (!idle_written && clock.now() > began_ + fault_settling_time / 2)
      idle_written = co_await write(bucket, idle_prefix);
    co_await transport_.delay(std::chrono::milliseconds(1 + random_.below(2000)));
  }
  --tasks_;
}

Task<bool> WatchAudit::write(std::string bucket, std::string prefix) {
  const std::string key = prefix + std::to_string(++unique_);
  std::vector<NodeId> nodes = cluster_.serving();
  std::erase_if(nodes, [&](NodeId node) { return !quorums_.reaches_key(node, bucket, key); });
  if (nodes.empty()) co_return false;
  // A watch that has no cursor yet may begin after the write.
  std::vector<const WaitingClient*> watches;
  for (const auto& client : waiting_.clients())
    if (client->watch.bucket == bucket && client->watch.prefix == prefix &&
        !client->cursor.empty() && cluster_.running(client->node))
      watches.push_back(client.get());
  // An ordinary watch reports what a majority of the primaries has.
  const char* const query = bucket == quorums_.buckets().strong ? "" : "?consistency=strict";
  consistency::RestRequest put("PUT", "/v1/kv/" + bucket + "/" + key + query, "value");
  const NodeId at = nodes[random_.below(nodes.size())];
  const auto response = co_await transport_.send(to_integer(at) - 1, std::move(put));
  if (response.status / 100 != 2) co_return false;
  for (const WaitingClient* client : watches) due_.push_back({client, key, cluster_.clock().now()});
  co_return true;
}

Task<void> WatchAudit::audit() {
  while (cluster_.clock().now() < end_) {
    co_await transport_.delay(std::chrono::milliseconds(100));
    std::erase_if(due_, [this](const Due& due) { return is_decided(due); });
  }
  for (const auto& client : waiting_.clients())
    if (cluster_.running(client->node)) verify_responses(*client);
  --tasks_;
}

std::string WatchAudit::kind_of(const WaitingClient& client) const {
  return std::string(client.watch.bucket == quorums_.buckets().strong ? "a strong"
                                                                      : "an ordinary") +
         (client.watch.poll_timeout ? " long poll" : " stream");
}

bool WatchAudit::is_decided(const Due& due) {
  const WaitingClient& client = *due.client;
  const bool delivered = client.delivered.contains(due.key);
  if (delivered || client.failed_at >= due.acknowledged) {
    log_.count(kind_of(client) + (delivered ? watch_delivers : watch_fails));
    return true;
  }
  if (!client.open_since) return false;
  const Instant since = std::max(due.acknowledged, *client.open_since);
  if (cluster_.clock().now() < since + watch_response_time_max) return false;
  const bool has_quorum = quorums_.reaches_key(client.node, client.watch.bucket, due.key);
  log_.report(kind_of(client) + " delivers or fails",
              describe_watch(client) + " has been silent about " + due.key + ", acknowledged at " +
                  simulated_time(due.acknowledged) + "; the node " +
                  (has_quorum ? "reaches" : "does not reach") + " that key's quorum");
  return true;
}

void WatchAudit::verify_responses(const WaitingClient& client) {
  if (!client.lease.empty()) {
    if (client.lock_waits > 0) log_.count(waiter_stays_queued);
    if (!client.unexpected.empty()) log_.report(waiter_stays_queued, client.unexpected);
    return;
  }
  if (!client.unexpected.empty())
    log_.report(kind_of(client) + " fails only with a retryable error",
                describe_watch(client) + " got " + client.unexpected);
  if (!quorums_.reaches_all_keys(client.node, client.watch.bucket)) return;
  const std::string name = kind_of(client) + watch_stays_open;
  log_.count(name);
  if (client.cursor.empty()) log_.report(name, describe_watch(client) + " has no cursor");
  if (client.failed_at > began_ + watch_response_time_max)
    log_.report(name, describe_watch(client) + " failed at " + simulated_time(client.failed_at) +
                          ": " + client.failure);
}

std::vector<std::string> WatchAudit::checks(bool strong) {
  std::vector<std::string> kinds{"an ordinary stream", "an ordinary long poll"}, names;
  if (strong) {
    kinds.insert(kinds.end(), {"a strong stream", "a strong long poll"});
    names.emplace_back(waiter_stays_queued);
  }
  for (const std::string& kind : kinds)
    for (const char* const outcome : {watch_delivers, watch_fails, watch_stays_open})
      names.push_back(kind + outcome);
  return names;
}

}  // namespace ouro::node
