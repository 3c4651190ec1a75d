// A simulated cluster with a bucket of each type.
#pragma once

#include "kv/model/object.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/storage/tables.hpp"
#include "sim/run.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/typed_buckets.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node::types_test {

using namespace std::chrono_literals;
using Type = cluster::BucketType;
using Response = kv::Outcome<kv::Written>;

struct WriteOptions {
  std::optional<unsigned> w{};
  std::string idempotency_key{};
};

/// Blocking operations on the key `key` of the three typed buckets.
struct Types {
  explicit Types(SimClusterOptions options = {}) : world(1, std::move(options)) {
    REQUIRE(world.wait(30s, [&] { return world.serving() == world.nodes(); }));
    REQUIRE(create_typed_buckets(world));
    pass(3s);
  }

  template <class T>
  T run(Task<std::optional<T>> task) {
    auto outcome = sim::run(world.scheduler(), sim::outside, std::move(task), 1min);
    REQUIRE((outcome && *outcome));
    return std::move(**outcome);
  }
  kv::KeyName name(Type type) const { return {typed_bucket(type), key}; }

  Response put(NodeId at, Type type, std::string body, const WriteOptions& options) {
    kv::Put request{name(type), SharedBytes(std::move(body)), "", {}, options.w, {}};
    request.update = type == Type::counter ? kv::Update::add : kv::Update::patch;
    request.terms.idempotency_key = options.idempotency_key;
    return run(world.put(at, std::move(request), 5s));
  }
  Response add(NodeId at, std::string amount, const WriteOptions& options = {}) {
    return put(at, Type::counter, std::move(amount), options);
  }
  Response patch(NodeId at, std::string json, const WriteOptions& options = {}) {
    return put(at, Type::document, std::move(json), options);
  }
  Response update(NodeId at, std::vector<std::string> added, std::vector<std::string> removed,
                  std::optional<unsigned> w = {}) {
    return run(
        world.update_set(at, {name(Type::set), std::move(added), std::move(removed), w, {}}, 5s));
  }
  Response remove(NodeId at, Type type, std::optional<unsigned> w = {}) {
    const kv::Remove request{name(type), {}, w, {}};
    return run(type == Type::set ? world.remove_set(at, request, 5s)
                                 : world.remove(at, request, 5s));
  }

  /// The rendered value, or a set's members without separators; "absent" if there is none.
  std::string read(NodeId at, Type type, std::optional<unsigned> r = {}) {
    std::string text;
    if (type == Type::set) {
      const auto page = run(world.list_members(at, {name(type), 100, "", r, {}}, 5s));
      if (!page) return page.error().detail;
      for (const std::string& member : page->members) text += member;
    } else {
      const auto found = run(world.get(at, name(type), r, 5s));
      if (!found) return found.error().detail;
      for (const kv::FoundValue& value : found->values) text += value.value.view();
    }
    return text.empty() ? "absent" : text;
  }
  /// What every replica has once the network is healed and the cluster is whole.
  std::string converged(Type type) {
    world.network().heal();
    settle();
    std::set<std::string> values;
    for (const NodeId at : world.serving()) values.insert(read(at, type, 1));
    return values.size() == 1 ? *values.begin() : "the replicas differ";
  }

  kv::Placed placed(Type type) {
    kv::KeyName stored = name(type);
    if (type == Type::set) stored.key = kv::member_key(key, "");
    return kv::place(world.node(world.serving().front()).metadata().view(), stored);
  }
  /// The first one coordinates if it is reachable.
  std::vector<NodeId> owners(Type type) {
    const kv::Placed place = placed(type);
    return {place.replicas.writes.begin(), place.replicas.writes.end()};
  }
  std::vector<NodeId> others(Type type) {
    std::vector<NodeId> nodes = world.nodes();
    for (const NodeId owner : owners(type)) std::erase(nodes, owner);
    return nodes;
  }

  void pass(Duration time) { world.scheduler().run_for(time); }
  void settle() {
    pass(5s);  // whole() reports the last comparison
    REQUIRE(world.wait(3min, [&] { return world.whole(); }));
  }
  void isolate(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) world.network().isolate(node);
    pass(4s);
  }
  void start(NodeId node) {
    world.start(node);
    REQUIRE(world.wait(1min, [&] { return world.ready(node); }));
  }
  /// Waits until all earlier boots of the node are closed.
  void await_closing(NodeId node) {
    REQUIRE(world.wait(5min, [&] {
      const auto state = world.state(node);
      const auto closed = state->closing.closed.up_to.find(node);
      return closed != state->closing.closed.up_to.end() && closed->second >= ended_boot;
    }));
    settle();
  }
  void await_change(NodeId at) {
    REQUIRE(world.wait(3min, [&] { return !world.state(at)->change; }));
    pass(1s);
  }

  /// Restarts the node, and returns the key's record on its disk; empty if there is none.
  std::string restart(NodeId node, Type type = Type::counter) {
    const std::string row = placed(type).data_key;
    ended_boot = world.node(node).identity().boot;
    world.kill(node);
    std::string bytes;
    world.offline_data(node, [&](engine::Db& data, const std::string&) {
      const auto record = data.get(kv::data_table, row);
      REQUIRE(record);
      if (record->has_value()) bytes = (*record)->view();
    });
    start(node);
    return bytes;
  }
  /// Lets the retention of deletes end, and two sync barriers pass if all nodes are up.
  void pass_retention() {
    for (const NodeId node : world.nodes()) world.machine(node).wall().jump(2h);
    pass(25min);
    compact();
  }
  /// Adds and removes 300 fields, and patches the document once more after a pause.
  void churn_fields(NodeId at) {
    const auto job = [](int i) { return "\"job" + std::to_string(i) + "\":"; };
    for (int i = 1; i <= 300; ++i) REQUIRE(patch(at, "{" + job(i) + "1," + job(i - 1) + "null}"));
    pass(10s);
    REQUIRE(patch(at, "{" + job(300) + "null}"));
  }
  void compact() {
    const DiskProbe probe{world, world.serving().front()};
    REQUIRE(probe.compact_all());
    pass(5s);
  }

  SimCluster world;
  std::string key = "k";
  Boot ended_boot = 0;
};

}  // namespace ouro::node::types_test
