#include "tests/shards/shard_cluster.hpp"

#include "sim/run.hpp"
#include "strong/service.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::strong {
namespace {

using namespace std::chrono_literals;

constexpr unsigned counter_count = 8;

Task<Result<cluster::BucketContent>> keys_found(bool found) {
  co_return found ? cluster::BucketContent::some : cluster::BucketContent::nothing;
}

/// Nothing unless the increment was acknowledged.
std::optional<std::int64_t> result_of(const std::optional<Outcome<TxnResult>>& outcome) {
  if (!outcome || !*outcome) return std::nullopt;
  return std::stoll(std::string((*outcome)->results.at(0).value.bytes.view()));
}

}  // namespace

ShardCluster::ShardCluster(std::uint64_t seed, node::SimClusterOptions options)
    : sim(seed, std::move(options)), random_(seed) {
  REQUIRE(sim.wait(30s, [this] { return sim.serving().size() == sim.nodes().size(); }));
  sim.scheduler().run_for(1s);  // until the data loops are connected
}

template <class T>
T ShardCluster::run(NodeId at, Task<T> task) {
  std::optional<T> result =
      sim::run(sim.scheduler(), sim.machine(at).world().life(), std::move(task), 60s);
  REQUIRE(result.has_value());
  return *std::move(result);
}

Instant ShardCluster::deadline(NodeId at, Duration time) {
  return sim.machine(at).world().loop(0).clock().now() + time;
}

AdminRequest ShardCluster::request(NodeId at) { return {"s", "test", deadline(at, 20s)}; }

NodeId ShardCluster::any(NodeId except) {
  std::vector<NodeId> machines = sim.serving();
  std::erase(machines, except);
  REQUIRE_FALSE(machines.empty());
  return machines[random_.below(machines.size())];
}

Status ShardCluster::create(unsigned shards, unsigned n, std::vector<bool> has_keys) {
  cluster::BucketProperties properties;
  properties.conflicts = cluster::Conflicts::strong;
  properties.shards = shards;
  properties.n = n;
  properties.watch = watched;
  const KeyCheck look = [has_keys = std::move(has_keys), next = std::size_t{0}]() mutable {
    return keys_found(next < has_keys.size() && has_keys[next++]);
  };
  const NodeId at = any();
  return run(at, sim.node(at).strong_admin(0).create(request(at), properties, look));
}

Status ShardCluster::drop() {
  const NodeId at = any();
  return run(at, sim.node(at).strong_admin(0).drop(request(at)));
}

Result<std::vector<unsigned>> ShardCluster::recover() {
  const NodeId at = any();
  return run(at, sim.node(at).strong_admin(0).recover(request(at)));
}

std::vector<ShardStatus> ShardCluster::shards() {
  const NodeId at = any();
  auto status = run(at, sim.node(at).strong_admin(0).status(request(at)));
  return status ? *std::move(status) : std::vector<ShardStatus>();
}

NodeId ShardCluster::leader(unsigned shard) {
  NodeId found{};
  const auto is_led = [&] {
    for (const NodeId machine : sim.serving())
      for (const ReplicaReport& replica : sim.node(machine).shard_report().replicas)
        if (replica.leads && replica.shard == shard) found = machine;
    return found != NodeId{};
  };
  sim.scheduler().run_for(300ms);  // reports lag
  REQUIRE(sim.wait(30s, is_led));
  return found;
}

void ShardCluster::commit_plan() {
  const NodeId at = any();
  const Result<cluster::TopologyPlan> plan = sim.plan(at, 20s);
  REQUIRE(plan.has_value());
  REQUIRE(sim.commit(at, plan->hash, 20s).has_value());
}

Task<Outcome<TxnResult>> ShardCluster::start(NodeId at, Operation operation) {
  Txn txn;
  txn.then.push_back(std::move(operation));
  return sim.node(at).strong(0).execute({"s", deadline(at, 5s)}, std::move(txn));
}

Outcome<TxnResult> ShardCluster::execute(NodeId at, Operation operation) {
  return run(at, start(at, std::move(operation)));
}

Outcome<TxnResult> ShardCluster::execute_txn(NodeId at, Txn txn) {
  return run(at, sim.node(at).strong(0).execute({"s", deadline(at, 5s)}, std::move(txn)));
}

Revision ShardCluster::put(const std::string& key, std::string value) {
  const auto written = execute(any(), {Operation::Kind::put, key, SharedBytes(std::move(value))});
  INFO((written ? "" : written.error().detail));
  REQUIRE(written.has_value());
  return written->results.at(0).value.etag;
}

std::optional<std::string> ShardCluster::get(const std::string& key) {
  const auto read = execute(any(), {Operation::Kind::get, key});
  INFO((read ? "" : read.error().detail));
  REQUIRE(read.has_value());
  const OperationResult& result = read->results.at(0);
  return result.existed ? std::optional(std::string(result.value.bytes.view())) : std::nullopt;
}

void ShardCluster::increment() {
  if (sim.serving().empty()) return;
  const std::string key = "counter" + std::to_string(random_.below(counter_count));
  std::int64_t floor = 0;
  for (const Increment& earlier : increments_)
    if (earlier.key == key) floor = std::max(floor, result_of(*earlier.outcome).value_or(0));
  const NodeId at = any();
  auto task = start(at, {.kind = Operation::Kind::add, .key = key, .by = 1});
  increments_.push_back(
      {key, floor, sim::start(sim.scheduler(), sim.machine(at).world().life(), std::move(task))});
}

bool ShardCluster::work(Duration time, const std::function<bool()>& holds) {
  return sim.wait(time, [&] {
    if (holds && holds()) return true;
    increment();
    return false;
  });
}

bool ShardCluster::settle() {
  const auto is_well = [](const ReplicaReport& replica) {
    return !replica.forgot && !replica.leaderless && replica.missing_voters == 0 &&
           replica.problem.empty();
  };
  const auto is_at_rest = [&](NodeId machine) {
    const auto state = sim.state(machine);
    return !state->change && state->strong.contains("s") &&
           std::ranges::all_of(state->strong.at("s").shards, &cluster::ShardPlacement::settled) &&
           std::ranges::all_of(sim.node(machine).shard_report().replicas, is_well);
  };
  work(6s);  // a missing voter is reported after five seconds
  return work(120s, [&] { return std::ranges::all_of(sim.serving(), is_at_rest); });
}

std::size_t ShardCluster::acknowledged() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      increments_, [](const Increment& each) { return *each.outcome && **each.outcome; }));
}

void ShardCluster::check_counters() {
  sim.scheduler().run_for(6s);
  REQUIRE(acknowledged() > 0);
  for (unsigned counter = 0; counter < counter_count; ++counter) {
    const std::string key = "counter" + std::to_string(counter);
    CAPTURE(key);
    std::set<std::int64_t> results;
    std::int64_t possible = 0;
    for (const Increment& each : increments_) {
      if (each.key != key) continue;
      const auto& outcome = *each.outcome;
      if (!outcome || *outcome || outcome->error().indeterminate) ++possible;
      if (const std::optional<std::int64_t> result = result_of(outcome)) {
        REQUIRE(*result > each.floor);
        REQUIRE(results.insert(*result).second);
      }
    }
    const std::int64_t last = std::stoll(get(key).value_or("0"));
    CHECK(last >= (results.empty() ? 0 : *results.rbegin()));
    CHECK(last <= possible);
  }
}

HostCounters ShardCluster::counters() {
  HostCounters all;
  for (const NodeId machine : sim.serving()) {
    const HostCounters own = sim.node(machine).shard_report().counters;
    all.terms += own.terms;
    all.snapshots_received += own.snapshots_received;
  }
  return all;
}

}  // namespace ouro::strong
