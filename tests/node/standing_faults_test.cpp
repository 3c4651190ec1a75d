// When faults of a node's setup and data are reported, and when they end.
#include "node/standing_faults.hpp"

#include "node/data_faults.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace ouro::node::standing_faults_test {
namespace {

using namespace std::chrono_literals;

std::string codes_of(const std::vector<api::NodeFault>& faults) {
  std::string codes;
  for (const api::NodeFault& fault : faults) codes += fault.code;
  return codes;
}

/// The only member of a cluster, which checks itself.
struct LoneNode {
  LoneNode() {
    state.members[self].name = "n1";
    state.table.seats[self] = {};
    state.next_node = NodeId(2);
  }

  std::string look(Duration time) {
    const SelfSigns signs{setup_conditions({state, self, config, access, "key", turns_away})};
    return codes_of(detector.look(signs, Instant{} + time));
  }

  NodeId self{1};
  cluster::State state;
  NodeConfig config;
  security::AccessSettings access;
  bool turns_away = false;
  FaultDetector detector{Instant{}};
};

TEST_CASE("a weight that differs from the cluster's is a fault only if it did at the start") {
  LoneNode node;
  node.config.weight = 2;
  CHECK(node.look(0s) == "setting_ignored");
  CHECK(node.look(1s) == "setting_ignored");
  node.state.table.seats[node.self].weight = 2;
  CHECK(node.look(2s).empty());
  node.state.table.seats[node.self].weight = 3;
  CHECK(node.look(3s).empty());
}

TEST_CASE("a replacement is not ready while its predecessor owns arcs or votes") {
  LoneNode node;
  const NodeId old{2};
  const auto is_ready = [&node](const std::vector<NodeId>& voters) {
    const std::vector<Condition> found =
        setup_conditions({node.state, node.self, node.config, node.access, "key", false, voters});
    return found.empty() || !found.front().fault.blocks_serving;
  };
  node.state.members[old].name = "old-2";
  node.state.table.seats = {{old, {}}};
  CHECK(is_ready({old}));  // an ordinary staged node
  node.state.autopilot.out[old] = {cluster::OutReason::replaced, 1, "n1"};
  CHECK_FALSE(is_ready({}));
  node.state.table.seats[node.self] = {};
  node.state.table.seats[old].weight = 0;
  CHECK_FALSE(is_ready({old}));
  CHECK(is_ready({node.self}));
}

TEST_CASE("a member that restarts with the default name ignores no setting") {
  for (const std::string name : {lone_node_name, "other"}) {
    LoneNode node;
    node.state.members[node.self].name = "db4";
    node.config.name = name;
    CHECK(node.look(0s) == (name == "other" ? "setting_ignored" : ""));
  }
}

TEST_CASE("members of another cluster that keep calling are a fault of a lone node only") {
  LoneNode node;
  node.turns_away = true;
  CHECK(node.look(0s).empty());
  CHECK(node.look(10s) == "address_claimed");
  node.state.next_node = NodeId(3);
  CHECK(node.look(11s).empty());
}

TEST_CASE("the key of a removed node is a fault, and the node's own is none") {
  LoneNode node;
  node.state.node_keys[node.self] = "key";
  CHECK(node.look(0s).empty());
  node.state.node_keys = {{node.self, "old"}, {NodeId(7), "key"}};
  CHECK(node.look(1s) == "peer_key_rejected");
}

TEST_CASE("replicas that differ and retained keys are faults while they last") {
  DataFaults faults;
  kv::ScrubReport scrub;
  scrub.replicas_differ = true;
  faults.look(scrub, "");
  CHECK(codes_of(faults.current()) == "replicas_differ");
  scrub.replicas_differ = false;
  faults.look(scrub, "carts");
  CHECK(codes_of(faults.current()) == "keys_retained");
  faults.look(scrub, "", {.retries = true});
  CHECK(codes_of(faults.current()) == "idempotency_keys_high");
  faults.look(scrub, "", {.unsynced = true});
  CHECK(codes_of(faults.current()) == "unsynced_records_high");
}

TEST_CASE("a node whose cache cannot hold what lookups need advises enough memory") {
  constexpr std::size_t mebibyte = 1 << 20;
  engine::IndexMemory indexes{.capacity_bytes = 370 * mebibyte, .needed_bytes = 370 * mebibyte};
  CHECK_FALSE(memory_condition(indexes, 512 * mebibyte));
  indexes.needed_bytes = 1000 * mebibyte;
  const auto low = memory_condition(indexes, 512 * mebibyte);
  REQUIRE(low);
  CHECK(low->fault.code == "memory_low");
  CHECK(low->fault.text.contains("memory_mib = 2048"));
}

}  // namespace
}  // namespace ouro::node::standing_faults_test
