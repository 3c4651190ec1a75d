#include "tests/node/quorum_probes.hpp"

#include "base/check.hpp"
#include "kv/model/placed.hpp"
#include "sim/run.hpp"
#include "strong/model/plan.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <utility>

namespace ouro::node {
namespace {

/// The kinds of probes; those from `ordinary_probes` on need a strong bucket.
constexpr std::array probe_checks{
    "a default write with a quorum succeeds",      "a default read with a quorum succeeds",
    "a strict write with a quorum succeeds",       "a strict read with a quorum succeeds",
    "a metadata change with a quorum succeeds",    "a strong write with a quorum succeeds",
    "a strong read with a quorum succeeds",        "a cross-shard write with its quorums succeeds",
    "a cross-shard read with its quorums succeeds"};
constexpr std::size_t ordinary_probes = 5;
constexpr const char* probes_retried = "requests with a quorum that succeeded only on a retry";

}  // namespace

QuorumProbes::QuorumProbes(SimCluster& cluster, std::uint64_t seed, CheckLog& log, Setup setup)
    : cluster_(cluster),
      transport_(cluster),
      random_(seed),
      log_(log),
      setup_(std::move(setup)),
      reachability_(cluster.network(), cluster.serving()) {
  check(!cluster.serving().empty());
  view_ = cluster.node(cluster.serving().front()).metadata().view();
}

void QuorumProbes::start(Duration time) {
  for (const NodeId at : cluster_.serving()) {
    ++clients_;
    sim::spawn(cluster_.scheduler(), sim::outside, client(at, cluster_.clock().now() + time));
  }
}

const std::vector<cluster::ShardPlacement>& QuorumProbes::shards() const {
  return view_->strong(buckets().strong)->shards;
}

std::size_t QuorumProbes::shard_of(const std::string& key) const {
  const auto count = static_cast<std::uint32_t>(shards().size());
  return strong::KeyLayout{buckets().strong, "", view_->hash_seed(), count}.shard_of(key);
}

bool QuorumProbes::reaches_key(NodeId at, const std::string& bucket, const std::string& key) const {
  if (bucket == buckets().strong)
    return reachability_.reaches_leaders(at, {shards()[shard_of(key)].voters});
  return reachability_.reaches_quorum(at, kv::place(view_, {bucket, key}).replicas.reads);
}

bool QuorumProbes::reaches_all_keys(NodeId at, const std::string& bucket) const {
  if (bucket == buckets().strong)
    return std::ranges::all_of(shards(), [&](const cluster::ShardPlacement& shard) {
      return reachability_.reaches_leaders(at, {shard.voters});
    });
  const unsigned family = view_->bucket(bucket).family();
  for (ring::Arc arc = 0; arc < view_->ring().arc_count(); ++arc)
    if (!reachability_.reaches_quorum(at, view_->replicas(arc, family).reads)) return false;
  return true;
}

std::string QuorumProbes::new_key() { return "probe/" + std::to_string(++unique_); }

QuorumProbes::Probe QuorumProbes::next_probe(NodeId at, std::size_t kind) {
  const char* const name = probe_checks.at(kind);
  if (kind == 4) {
    const nlohmann::json properties{{"watch", true}, {"value_max", 1'000'000 + ++unique_}};
    return {name,
            {"PUT", "/v1/buckets/" + buckets().ordinary, properties.dump()},
            reachability_.reaches_leaders(at, {setup_.metadata_voters})};
  }
  if (kind >= 7) return transaction(at, kind == 7);
  const std::string& bucket = kind < ordinary_probes ? buckets().ordinary : buckets().strong;
  const std::string key = new_key();
  const bool writes = kind == 0 || kind == 2 || kind == 5;
  const char* const query = kind == 2 || kind == 3 ? "?consistency=strict" : "";
  return {name,
          {writes ? "PUT" : "GET", "/v1/kv/" + bucket + "/" + key + query, writes ? "value" : ""},
          reaches_key(at, bucket, key)};
}

QuorumProbes::Probe QuorumProbes::transaction(NodeId at, bool writes) {
  const std::string first = new_key();
  std::string second = new_key();
  while (shards().size() > 1 && shard_of(second) == shard_of(first)) second = new_key();
  nlohmann::json body;
  for (const std::string& key : {first, second}) {
    body["then"].push_back({{"op", writes ? "put" : "get"}, {"key", key}});
    if (writes) body["then"].back()["value"] = "value";
  }
  const bool reachable = reachability_.reaches_leaders(
      at, {shards()[shard_of(first)].voters, shards()[shard_of(second)].voters});
  return {probe_checks.at(writes ? 7 : 8),
          {"POST", "/v1/txn/" + buckets().strong, body.dump()},
          reachable && shards().size() > 1};
}

Task<void> QuorumProbes::client(NodeId at, Instant end) {
  Clock& clock = cluster_.clock();
  const std::size_t kinds = buckets().strong.empty() ? ordinary_probes : probe_checks.size();
  co_await transport_.delay(fault_settling_time);
  for (std::size_t turn = random_.below(kinds); clock.now() < end; ++turn) {
    Probe probe = next_probe(at, turn % kinds);
    if (probe.reachable) co_await send(at, std::move(probe));
    co_await transport_.delay(std::chrono::milliseconds(1 + random_.below(600)));
  }
  --clients_;
}

Task<void> QuorumProbes::send(NodeId at, Probe probe) {
  Clock& clock = cluster_.clock();
  const Instant began = clock.now();
  const Instant deadline = began + probe_time_max;
  std::string failure = "no response";
  log_.count(probe.check);
  for (bool retried = false; clock.now() < deadline; retried = true) {
    probe.request.timeout = deadline - clock.now();
    const auto response = co_await transport_.send(to_integer(at) - 1, probe.request);
    if (response.status / 100 == 2 || (response.status == 404 && probe.request.method == "GET")) {
      if (retried) log_.count(probes_retried);
      co_return;
    }
    if (response.status != 0) failure = response.body;
    if (response.status < 503) break;
    co_await transport_.delay(std::chrono::milliseconds(250));
  }
  log_.report(probe.check, probe.request.method + " " + probe.request.target + " " +
                               probe.request.body + " through node " +
                               std::to_string(to_integer(at)) + ", first sent at " +
                               simulated_time(began) + ": " + failure);
}

std::string QuorumProbes::shortcomings(const CheckCounts& counts, bool strong) {
  const std::vector<std::string> names(
      probe_checks.begin(), strong ? probe_checks.end() : probe_checks.begin() + ordinary_probes);
  std::size_t sent = 0;
  for (const std::string& name : names) sent += counts.of(name);
  std::string text = counts.missing(names);
  if (counts.of(probes_retried) * 50 > sent) text.append("over 2 %: ").append(probes_retried);
  return text;
}

}  // namespace ouro::node
