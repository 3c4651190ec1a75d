// Nodes join, leave and are replaced while clients write: one truth at a time, in the simulator.
#include "base/coding.hpp"
#include "base/random.hpp"
#include "cluster/state/plan_hash.hpp"
#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/workload.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::node::change_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

/// Blocking verbs over a simulated cluster.
struct Cluster {
  explicit Cluster(unsigned nodes, std::uint64_t seed = 1, unsigned n = 3)
      : cluster(seed, SimClusterOptions{nodes, n, 2, 16}) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(n1); }));
  }

  bool put(NodeId at, const std::string& key, const std::string& value) {
    auto task = cluster.put(at, {"b", key}, value, std::nullopt, 5s);
    const auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    return outcome && *outcome && (**outcome).has_value();
  }
  std::string get(NodeId at, const std::string& key, std::optional<unsigned> r = {}) {
    auto task = cluster.get(at, {"b", key}, r, 5s);
    const auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    if (!outcome || !*outcome) return "no answer";
    const kv::Outcome<kv::Found>& found = **outcome;
    if (!found) return "failed: " + found.error().detail;
    return found->values.size() == 1 ? std::string(found->values[0].value.view()) : "none or many";
  }
  void fill(int keys) {
    for (int i = 0; i < keys; ++i) REQUIRE(put(n1, "k" + std::to_string(i), "v"));
  }
  void check_all(int keys, NodeId at) {
    for (int i = 0; i < keys; ++i) REQUIRE(get(at, "k" + std::to_string(i)) == "v");
  }

  /// Plans and commits what is staged; true when the change has ended within `time`.
  bool carry_out_staged(NodeId at, Duration time = 120s) {
    const auto plan = cluster.plan(at, 10s);
    if (!plan) FAIL(plan.error().message);
    const auto committed = cluster.commit(at, plan->hash, 10s);
    if (!committed) FAIL(committed.error().message);
    return cluster.wait(time, [&] { return !cluster.state(at)->change; });
  }
  NodeId join() {
    const NodeId machine = cluster.add();
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(machine); }));
    return machine;
  }
  /// The arcs that the node on the machine fetches.
  std::vector<cluster::IncomingArc> incoming(NodeId machine) {
    auto asking = cluster.node(machine).administration().incoming();
    const auto arcs = sim::run(cluster.scheduler(), cluster.machine(machine).world().life(),
                               std::move(asking), 5s);
    REQUIRE(arcs.has_value());
    return *arcs;
  }

  SimCluster cluster;
};

/// Inverts a byte of each value that lies in a table file of the directory; of how many.
unsigned damage(sim::FileSystem& disk, const std::string& directory,
                const std::vector<std::string>& values) {
  unsigned damaged = 0;
  const auto names = disk.list(directory);
  REQUIRE(names);
  for (const std::string& name : *names) {
    if (!name.ends_with(".sst") && !name.ends_with(".val")) continue;
    const std::string path = directory + "/" + name;
    const std::string bytes = disk.bytes(path);
    for (const std::string& value : values) {
      const std::size_t at = bytes.find(value.substr(0, 64));
      if (at == bytes.npos) continue;
      disk.flip(path, at);
      ++damaged;
    }
  }
  return damaged;
}

TEST_CASE("a node that joins waits until a plan is committed") {
  Cluster c(3);
  c.fill(20);
  const NodeId machine = c.join();
  const NodeId id = c.cluster.id_of(machine);
  CHECK(id == NodeId(4));
  CHECK(*status(*c.cluster.state(n1), id) == cluster::MemberStatus::staged);
  c.check_all(20, machine);  // it serves clients through the owners
}

TEST_CASE("a committed join moves arcs and loses nothing") {
  Cluster c(3);
  c.fill(60);
  const NodeId machine = c.join();
  REQUIRE(c.carry_out_staged(n1));
  const auto state = c.cluster.state(n1);
  CHECK(*status(*state, c.cluster.id_of(machine)) == cluster::MemberStatus::active);
  CHECK(std::ranges::count(state->table.owners, c.cluster.id_of(machine)) > 0);
  for (const NodeId at : {n1, n2, n3, machine}) c.check_all(60, at);
}

TEST_CASE("a node that leaves hands everything over and is then removed") {
  Cluster c(4);
  c.fill(60);
  REQUIRE(c.cluster.carry_out(n1, cluster::StageLeave{NodeId(4)}, 5s).has_value());
  REQUIRE(c.carry_out_staged(n1));
  CHECK(c.cluster.state(n1)->removed.contains(NodeId(4)));
  c.check_all(60, n2);
  REQUIRE(c.cluster.wait(20s, [&] { return c.cluster.failure(NodeId(4)).has_value(); }));
  CHECK(c.cluster.failure(NodeId(4))->code == ErrorCode::closed);
}

TEST_CASE("a node that lost its disk is replaced by another") {
  Cluster c(3);
  c.fill(60);
  c.cluster.kill(n3);
  c.cluster.wipe(n3);
  c.cluster.start(n3);
  REQUIRE(c.cluster.wait(30s, [&] { return c.cluster.ready(n3); }));
  const NodeId newcomer = c.cluster.id_of(n3);
  CHECK(newcomer == NodeId(4));
  REQUIRE(c.cluster.carry_out(n1, cluster::StageReplace{NodeId(3), newcomer}, 5s).has_value());
  REQUIRE(c.cluster.carry_out(n1, cluster::ForgetLost{{NodeId(3)}, false}, 5s).has_value());
  REQUIRE(c.carry_out_staged(n1));
  c.check_all(60, n3);
  c.cluster.kill(n1);
  c.cluster.scheduler().run_for(5s);
  c.check_all(60, n2);  // with the newcomer as the second of two
}

// A source that failed was asked again and again, though the other two had told all there was.
TEST_CASE("a node whose disk takes no writes any more is replaced while it lives") {
  Cluster c(3);
  c.fill(60);
  c.cluster.machine(n2).disk().fail_when([](sim::Operation operation, const std::string& path) {
    const bool data = path.starts_with("/data0/data/");
    return data && operation == sim::Operation::sync ? std::optional(ErrorCode::io) : std::nullopt;
  });
  for (int i = 60; i < 80; ++i) REQUIRE(c.put(n1, "k" + std::to_string(i), "v"));
  const NodeId machine = c.join();
  const NodeId id = c.cluster.id_of(machine);
  REQUIRE(c.cluster.carry_out(n1, cluster::StageReplace{n2, id}, 5s).has_value());
  REQUIRE(c.carry_out_staged(n1));
  c.cluster.kill(n1);
  c.cluster.scheduler().run_for(5s);
  c.check_all(80, machine);
}

TEST_CASE("a damaged block on one of three replicas does not keep a node from joining") {
  Cluster c(3);
  SeededRandom random(1);
  std::vector<std::string> values;
  for (int i = 0; i < 60; ++i) {
    std::string& value = values.emplace_back();
    while (value.size() < 2000) put_fixed(value, random.next());
    REQUIRE(c.put(n1, "k" + std::to_string(i), value));
  }
  c.cluster.scheduler().run_for(5s);  // what does not fit into memory goes to tables
  REQUIRE(damage(c.cluster.machine(n2).disk(), "/data0/data", values) > 10);
  c.cluster.kill(n2);  // with the blocks that it had read before
  c.cluster.start(n2);
  REQUIRE(c.cluster.wait(30s, [&] { return c.cluster.ready(n2); }));
  const NodeId machine = c.join();
  REQUIRE(c.carry_out_staged(n1));
  for (int i = 0; i < 60; ++i) CHECK(c.get(machine, "k" + std::to_string(i)) == values[i]);
}

// Who is needed for a write that no other may have is waited for, and nobody else.
TEST_CASE("a change that waits for a dead node says for whom, and what ends it") {
  Cluster c(3);
  cluster::SetBucket hasty{"b", c.cluster.state(n1)->defaults, cluster::BucketContent::nothing};
  hasty.properties.w = 1;
  REQUIRE(c.cluster.carry_out(n1, std::move(hasty), 10s).has_value());
  c.fill(20);
  const NodeId machine = c.join();
  c.cluster.kill(n3);
  c.cluster.scheduler().run_for(5s);
  REQUIRE_FALSE(c.carry_out_staged(n1, 30s));
  const std::vector<cluster::IncomingArc> incoming = c.incoming(machine);
  REQUIRE_FALSE(incoming.empty());
  for (const cluster::IncomingArc& arc : incoming) {
    CHECK(arc.problem.starts_with("waiting for n3 (it is marked down)"));
    CHECK(arc.problem.ends_with("(ouro cluster lost n3)"));
  }
  REQUIRE(c.cluster.carry_out(n1, cluster::ForgetLost{{n3}, true}, 5s).has_value());
  REQUIRE(c.cluster.wait(60s, [&] { return !c.cluster.state(n1)->change; }));
  c.check_all(20, machine);
}

TEST_CASE("what may not be done while a change runs is refused at once") {
  Cluster c(3);
  c.join();
  const auto plan = c.cluster.plan(n1, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(c.cluster.commit(n1, plan->hash, 10s).has_value());
  const Instant began = c.cluster.clock().now();
  const auto doubled = c.cluster.carry_out(n2, cluster::DoubleArcs{32}, 10s);
  REQUIRE(doubled.has_error());
  CHECK(doubled.error().code == ErrorCode::busy);
  CHECK(c.cluster.clock().now() - began < 2s);
}

TEST_CASE("the arcs are doubled under load, which nobody notices") {
  Cluster c(3);
  c.fill(60);
  const auto owners = c.cluster.state(n1)->table.owners;
  Workload workload(c.cluster, 7);
  for (const std::uint32_t arcs : {32u, 64u}) {
    const auto doubled = sim::start(c.cluster.scheduler(), sim::outside,
                                    c.cluster.ask_to_carry_out(n2, cluster::DoubleArcs{arcs}, 5s));
    workload.run(3, 5s);
    REQUIRE(doubled->has_value());
    REQUIRE((**doubled).has_value());
  }
  CHECK(workload.acknowledged() == workload.operations());
  CHECK(workload.verify() == std::vector<std::string>{});
  for (const NodeId at : {n1, n2, n3}) c.check_all(60, at);
  const auto after = c.cluster.state(n1)->table.owners;
  REQUIRE(after.size() == 4 * owners.size());
  for (std::size_t arc = 0; arc < after.size(); ++arc) CHECK(after[arc] == owners[arc / 4]);
}

TEST_CASE("a node that was down while the arcs were doubled follows, and arcs move on") {
  Cluster c(3);
  c.fill(60);
  c.cluster.kill(n3);
  c.cluster.scheduler().run_for(3s);  // it may have been the leader
  REQUIRE(c.cluster.carry_out(n1, cluster::DoubleArcs{32}, 10s).has_value());
  for (int i = 60; i < 120; ++i) REQUIRE(c.put(n1, "k" + std::to_string(i), "v"));
  c.cluster.start(n3);
  REQUIRE(c.cluster.wait(30s, [&] { return c.cluster.ready(n3); }));
  c.check_all(120, n3);
  const NodeId machine = c.join();
  REQUIRE(c.carry_out_staged(n1));
  c.cluster.kill(n1);
  c.cluster.scheduler().run_for(5s);
  c.check_all(120, machine);
}

// The mark of the removal stayed, so nothing was let in, and the change waited for ever.
TEST_CASE("an arc comes back to a node that died while it removed it") {
  for (int moment = 0; moment < 12; ++moment) {
    CAPTURE(moment);
    Cluster c(3, 1, 2);
    c.fill(30);
    const NodeId machine = c.join();
    REQUIRE(c.carry_out_staged(n1));
    c.cluster.scheduler().run_for(moment * 10ms);
    for (const NodeId node : {n1, n2, n3}) c.cluster.kill(node);
    for (const NodeId node : {n1, n2, n3}) c.cluster.start(node);
    const auto all_ready = [&] {
      return c.cluster.ready(n1) && c.cluster.ready(n2) && c.cluster.ready(n3);
    };
    REQUIRE(c.cluster.wait(30s, all_ready));
    const NodeId id = c.cluster.id_of(machine);
    REQUIRE(c.cluster.carry_out(n1, cluster::StageLeave{id}, 10s).has_value());
    REQUIRE(c.carry_out_staged(n1));
    c.check_all(30, n1);
  }
}

TEST_CASE("a change that is aborted ends where it began") {
  Cluster c(3);
  c.fill(60);
  const auto before = c.cluster.state(n1)->table.owners;
  const NodeId machine = c.join();
  const auto plan = c.cluster.plan(n1, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(c.cluster.commit(n1, plan->hash, 10s).has_value());
  const Epoch change = c.cluster.state(n1)->change->id;
  REQUIRE(c.cluster.carry_out(n1, cluster::Abort{change}, 5s).has_value());
  REQUIRE(c.cluster.wait(120s, [&] { return !c.cluster.state(n1)->change; }));
  CHECK(c.cluster.state(n1)->table.owners == before);
  for (const NodeId at : {n1, n2, n3, machine}) c.check_all(60, at);
}

// All three were given up at once, and with that the old owners let go of the only copies.
TEST_CASE("newcomers that die before they have anything take nothing with them") {
  Cluster c(4);
  c.fill(60);
  std::vector<NodeId> newcomers;
  for (const NodeId old : {n1, n2, n3}) {
    newcomers.push_back(c.cluster.id_of(c.join()));
    REQUIRE(c.cluster.carry_out(n1, cluster::StageReplace{old, newcomers.back()}, 5s).has_value());
  }
  const auto plan = c.cluster.plan(n1, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(c.cluster.commit(n1, plan->hash, 10s).has_value());
  for (const NodeId node : newcomers) c.cluster.kill(node);
  if (!c.cluster.carry_out(n1, cluster::ForgetLost{newcomers, false}, 10s)) {
    const Epoch change = c.cluster.state(n1)->change->id;
    REQUIRE(c.cluster.carry_out(n1, cluster::Abort{change}, 10s).has_value());
    REQUIRE(c.cluster.carry_out(n1, cluster::ForgetLost{newcomers, false}, 10s).has_value());
  }
  REQUIRE(c.cluster.wait(60s, [&] { return !c.cluster.state(NodeId(4))->change; }));
  c.check_all(60, NodeId(4));
}

TEST_CASE("what was being fetched for a change that was aborted does not hold up the next") {
  Cluster c(3);
  c.fill(60);
  const NodeId machine = c.join();
  const auto plan = c.cluster.plan(n1, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(c.cluster.commit(n1, plan->hash, 10s).has_value());
  c.cluster.kill(n3);  // who was asked for data
  c.cluster.scheduler().run_for(100ms);
  const Epoch change = c.cluster.state(n1)->change->id;
  REQUIRE(c.cluster.carry_out(n1, cluster::Abort{change}, 10s).has_value());
  REQUIRE(c.cluster.wait(40s, [&] { return !c.cluster.state(n1)->change; }));
  REQUIRE(c.carry_out_staged(n1, 40s));
  c.check_all(60, machine);
}

TEST_CASE("a change goes on after the leader of the metadata group is killed") {
  Cluster c(3);
  c.fill(60);
  const NodeId machine = c.join();
  const auto plan = c.cluster.plan(machine, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(c.cluster.commit(machine, plan->hash, 10s).has_value());
  NodeId leader = n1;
  for (const NodeId node : {n1, n2, n3}) {
    auto asking = c.cluster.node(node).administration().group();
    const auto status = sim::run(c.cluster.scheduler(), c.cluster.machine(node).world().life(),
                                 std::move(asking), 5s);
    if (status && status->role == raft::Role::leader) leader = node;
  }
  c.cluster.kill(leader);
  c.cluster.scheduler().run_for(2s);
  c.cluster.start(leader);
  REQUIRE(c.cluster.wait(120s, [&] { return !c.cluster.state(machine)->change; }));
  c.check_all(60, machine);
}

TEST_CASE("a node that kept its metadata and lost its data is refused") {
  Cluster c(3);
  c.cluster.kill(n3);
  sim::FileSystem& disk = c.cluster.machine(n3).disk();
  const auto files = disk.list("/data0/data");
  REQUIRE(files.has_value());
  for (const std::string& name : *files) REQUIRE(disk.remove("/data0/data/" + name).has_value());
  c.cluster.start(n3);
  REQUIRE(c.cluster.wait(20s, [&] { return c.cluster.failure(n3).has_value(); }));
  CHECK(c.cluster.failure(n3)->message.find("empty, although this node has run before") !=
        std::string::npos);
}

TEST_CASE("a removed node that comes back is refused with a reason") {
  Cluster c(4);
  REQUIRE(c.cluster.carry_out(n1, cluster::StageLeave{NodeId(4)}, 5s).has_value());
  c.cluster.kill(NodeId(4));
  REQUIRE(c.carry_out_staged(n1));
  c.cluster.scheduler().run_for(30s);
  c.cluster.start(NodeId(4));
  REQUIRE(c.cluster.wait(60s, [&] { return c.cluster.failure(NodeId(4)).has_value(); }));
  CHECK(c.cluster.failure(NodeId(4))->code == ErrorCode::denied);
}

TEST_CASE("a node that was away while all others were replaced finds the cluster again") {
  Cluster c(3);
  c.fill(30);
  const NodeId fourth = c.join(), fifth = c.join();
  REQUIRE(c.carry_out_staged(n1));
  c.cluster.kill(n3);
  c.cluster.scheduler().run_for(3s);
  REQUIRE(c.cluster.carry_out(n1, cluster::StageLeave{NodeId(2)}, 5s).has_value());
  REQUIRE(c.carry_out_staged(n1));
  c.cluster.kill(n2);
  c.cluster.start(n3);
  REQUIRE(c.cluster.wait(30s, [&] {
    return c.cluster.ready(n3) && c.cluster.state(n3)->epoch == c.cluster.state(n1)->epoch;
  }));
  for (const NodeId at : {n1, n3, fourth, fifth}) c.check_all(30, at);
}

TEST_CASE("a node that comes back at another address is still itself") {
  Cluster c(3);
  c.fill(20);
  const NodeId moved = c.cluster.add_machine();
  c.cluster.kill(n3);
  c.cluster.copy_disk(n3, moved);
  c.cluster.start(moved);
  REQUIRE(c.cluster.wait(30s, [&] {
    return c.cluster.ready(moved) && c.cluster.state(n1)->members.at(NodeId(3)).host == "m4";
  }));
  CHECK(c.cluster.id_of(moved) == NodeId(3));
  c.cluster.kill(n2);
  c.cluster.scheduler().run_for(3s);
  c.check_all(20, n1);  // with the one that moved as the second of two
}

TEST_CASE(
    "nodes that all come back at other addresses find each other where they are told of one") {
  Cluster c(3);
  c.fill(20);
  for (const NodeId node : {n1, n2, n3}) c.cluster.kill(node);
  std::vector<NodeId> moved;
  for (const NodeId node : {n1, n2, n3}) {
    moved.push_back(c.cluster.add_machine());
    c.cluster.copy_disk(node, moved.back());
    c.cluster.start(moved.back());
  }
  REQUIRE(c.cluster.wait(60s, [&] { return c.cluster.serving().size() == 3; }));
  for (const NodeId node : moved) c.check_all(20, node);
  for (const auto& [id, member] : c.cluster.state(moved[0])->members)
    CHECK(member.host == "m" + std::to_string(to_integer(id) + 3));
}

TEST_CASE("a voter that stays dead gives its vote to another member") {
  Cluster c(4);
  std::vector<NodeId> voters = c.cluster.group(n1).configuration.voters;
  REQUIRE(voters.size() == 3);
  NodeId at = voters[0], victim = voters[2];
  if (c.cluster.group(victim).role == raft::Role::leader) std::swap(at, victim);
  c.cluster.kill(victim);
  const auto votes = [&](NodeId node) {
    const auto now = c.cluster.group(at).configuration;
    return !now.is_joint() && now.is_voter(node);
  };
  c.cluster.scheduler().run_for(20s);
  CHECK(votes(victim));  // it may only be restarted
  REQUIRE(c.cluster.wait(60s, [&] { return !votes(victim); }));
  CHECK(c.cluster.group(at).configuration.voters.size() == 3);
}

TEST_CASE("a voter that is slow for a moment keeps its vote, one that stays slow gives it up") {
  Cluster c(4);
  const std::vector<NodeId> voters = c.cluster.group(n1).configuration.voters;
  REQUIRE(voters.size() == 3);
  const auto leads = [&](NodeId node) { return c.cluster.group(node).role == raft::Role::leader; };
  const NodeId leader = *std::ranges::find_if(voters, leads);
  const NodeId victim = voters.front() == leader ? voters.back() : voters.front();
  const auto votes = [&] {
    const auto now = c.cluster.group(leader).configuration;
    return !now.is_joint() && now.is_voter(victim);
  };
  c.cluster.scheduler().run_for(60s);  // it was well for longer than anybody is waited for
  sim::LinkQuality slow;
  slow.least = slow.most = 150ms;
  c.cluster.network().set_quality(leader, victim, slow);
  c.cluster.network().set_quality(victim, leader, slow);
  for (int second = 0; second < 20; ++second) {
    c.cluster.scheduler().run_for(1s);
    REQUIRE(votes());
  }
  CHECK(c.cluster.wait(60s, [&] { return !votes(); }));
}

// A client that has another node to turn to, and gives it a moment to notice that one has died.
struct Patient {
  bool put(NodeId first, NodeId second, const std::string& key) {
    if (c.put(first, key, "v")) return true;
    c.cluster.scheduler().run_for(50ms);
    return c.put(second, key, "v");
  }
  bool get(NodeId first, NodeId second, const std::string& key) {
    return c.get(first, key) == "v" || c.get(second, key) == "v";
  }
  Cluster& c;
};

TEST_CASE("while all nodes are restarted one by one, clients that ask twice are served") {
  Cluster c(3);
  Patient client{c};
  int keys = 0;
  const auto work = [&](NodeId first, NodeId second) {
    const std::string key = "k" + std::to_string(keys++);
    REQUIRE(client.put(first, second, key));
    REQUIRE(client.get(second, first, key));
    c.cluster.scheduler().run_for(100ms);
  };
  for (const NodeId down : {n1, n2, n3}) {
    const NodeId first = down == n1 ? n2 : n1, second = down == n3 ? n2 : n3;
    for (int i = 0; i < 5; ++i) work(first, second);
    c.cluster.kill(down);
    for (int i = 0; i < 20; ++i) work(first, second);
    c.cluster.start(down);
    for (int i = 0; i < 500 && !c.cluster.ready(down); ++i) work(first, second);
    REQUIRE(c.cluster.ready(down));
  }
  for (const NodeId at : {n1, n2, n3}) c.check_all(keys, at);
}

}  // namespace
}  // namespace ouro::node::change_test
