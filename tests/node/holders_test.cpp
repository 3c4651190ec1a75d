// Only the holders of an arc store its writes, and only they are waited for (rules R20 to R22).
#include "cluster/state/holder_sets.hpp"
#include "kv/model/placed.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/node/region_stage.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::node::holders_test {
namespace {

using namespace std::chrono_literals;

SimClusterOptions with_nodes(unsigned nodes) {
  SimClusterOptions options;
  options.nodes = nodes;
  return options;
}

/// The nodes by their role for the key "k".
struct Roles : RegionStage {
  explicit Roles(unsigned nodes = 8) : RegionStage(with_nodes(nodes), ""), owners(replicas("k")) {
    const kv::Placed placed = kv::place(world.node(owners[0]).metadata().view(), {"b", "k"});
    arc = placed.arc.arc;
    fallbacks = placed.view->fallbacks(arc, 3, {});
    for (const NodeId node : world.nodes())
      if (!placed.view->is_holder(node, arc, 3)) others.push_back(node);
  }

  void kill(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) world.kill(node);
    pass(8s);
  }
  void start(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) world.start(node);
    pass(8s);
  }
  bool has_leftovers(NodeId node) { return !state()->members.at(node).leftover.empty(); }
  Status sync_owners(NodeId without) {
    cluster::ArcBitmap arcs;
    arcs.insert(arc);
    sim::SimWorld& at = world.machine(others[0]).world();
    auto syncing = world.node(others[0]).hints(0).sync_owners(arcs, without, state()->epoch,
                                                              at.loop(0).clock().now() + 20s);
    return sim::run(world.scheduler(), at.life(), std::move(syncing), 1min).value();
  }

  ring::Arc arc = 0;
  std::vector<NodeId> owners, fallbacks, others;
};

int sync_status(RegionStage& s, NodeId target, const std::string& more = "") {
  const std::string name = "n" + std::to_string(to_integer(target));
  return static_cast<int>(s.rest(target, "POST", "/v1/hints/sync",
                                 R"({"timeout_ms":20000,"target":")" + name + "\"" + more + "}")
                              .status);
}

TEST_CASE("a node that holds no arc of a key forwards its write to a fallback node", "[holders]") {
  Roles s;
  s.kill(s.owners);
  s.kill({s.fallbacks[0]});
  const std::string value = Roles::marker("k");
  REQUIRE(s.put(s.others[0], "k", value));
  for (const NodeId node : s.others) CHECK_FALSE(s.world.has_on_disk(node, value));
  s.kill({s.fallbacks[1], s.fallbacks[2]});
  const auto rejected = s.put(s.others[0], "k", "other", {.quorum = 1});
  REQUIRE_FALSE(rejected);
  CHECK_FALSE(rejected.error().indeterminate);
  s.start(s.fallbacks);
  s.start(s.owners);
  REQUIRE(s.converges());
  for (const NodeId node : s.owners) CHECK(s.held(node, "k") == Roles::Values{value});
}

TEST_CASE("a node stays a holder until it has delivered the hints of its former arcs",
          "[holders]") {
  Roles s;
  s.carry_out(cluster::SetFallbackNodes{cluster::FallbackNodes::all});
  s.kill(s.owners);
  s.kill(s.fallbacks);
  REQUIRE(s.put(s.others[0], "k", "v"));
  s.start(s.fallbacks);
  s.rest(s.others[0], "POST", "/v1/hints/pause");
  s.start({s.owners[0], s.owners[1]});
  s.carry_out(cluster::SetFallbackNodes{cluster::FallbackNodes::n});
  s.pass(20s);
  CHECK(s.has_leftovers(s.others[0]));
  s.rest(s.others[0], "POST", "/v1/hints/resume");
  CHECK(s.soon([&] { return !s.has_leftovers(s.others[0]) && !s.has_leftovers(s.others[1]); }));
  CHECK(s.held(s.owners[1], "k") == Roles::Values{"v"});
}

TEST_CASE("syncing the owners of an arc needs its holders and their hints", "[holders]") {
  Roles s;
  REQUIRE(s.rest(s.others[0], "POST", "/v1/hints/pause").status == 200);
  s.kill(s.owners);
  REQUIRE(s.put(s.others[0], "k", "v"));
  s.start(s.owners);
  CHECK_FALSE(s.sync_owners({}));
  REQUIRE(s.rest(s.others[0], "POST", "/v1/hints/resume").status == 200);
  s.kill({s.fallbacks[2], s.others[1]});
  CHECK_FALSE(s.sync_owners({}));
  CHECK(s.sync_owners(s.fallbacks[2]));
  for (const NodeId node : s.owners) CHECK(s.held(node, "k") == Roles::Values{"v"});
}

TEST_CASE("pausing hints needs only the members that may hold some", "[holders]") {
  Roles s;
  s.kill({s.others[1]});
  CHECK(s.rest(s.others[0], "POST", "/v1/hints/pause").status == 503);
  s.carry_out(cluster::ForgetLost{{s.others[1]}});
  s.pass(2s);
  CHECK(s.rest(s.others[0], "POST", "/v1/hints/pause").status == 200);
  CHECK(s.rest(s.others[0], "POST", "/v1/hints/resume").status == 200);
}

TEST_CASE("scans and quorum syncs do without two nodes unless they hold the same arc",
          "[holders]") {
  Roles s(16);
  s.write_keys(s.owners[0], "k", 20);
  const auto view = s.world.node(s.owners[0]).metadata().view();
  const auto unrelated = std::ranges::find_if(s.others, [&](NodeId node) {
    return cluster::most_in_one_arc(*view, 3, {node, s.owners[1]}) == 1;
  });
  REQUIRE(unrelated != s.others.end());
  const auto missed = [&] {
    kv::List list;
    list.bucket = "b";
    const auto page = s.run(s.world.list(s.owners[0], list, 10s));
    REQUIRE(page);
    return page->missed.size();
  };
  s.kill({s.owners[1], *unrelated});
  CHECK(missed() == 0);
  CHECK(sync_status(s, s.owners[0]) == 504);
  CHECK(sync_status(s, s.owners[0], R"(,"quorum":true)") == 200);
  s.start({*unrelated});
  s.kill({s.fallbacks[1]});
  CHECK(missed() == 2);
  CHECK(sync_status(s, s.owners[0], R"(,"quorum":true)") == 504);
}

TEST_CASE("one full node is not ready, but a full majority is", "[holders]") {
  RegionStage s(with_nodes(3), "");
  const auto fill = [&](NodeId node) {
    DiskProbe{s.world, node}.leave_free(50'000);
    for (int i = 0; i < 80; ++i) static_cast<void>(s.put(node, "k", std::string(1000, 'x')));
    s.pass(5s);
  };
  const DiskProbe first{s.world, NodeId(1)};
  fill(NodeId(1));
  CHECK(first.ask("/readyz").status == 503);
  fill(NodeId(2));
  CHECK(first.ask("/readyz?quorum").status == 200);
  CHECK(first.says("/readyz?verbose", "is full"));
}

TEST_CASE("a sync waits for a node that was drained while it was down", "[holders]") {
  SimClusterOptions options = with_nodes(4);
  SECTION("at the highest feature level") {}
  SECTION("at feature level 4") { options.founded_at_level_1 = true; }
  RegionStage s(options, "");
  if (options.founded_at_level_1) s.carry_out(cluster::SetFeatureLevel{4});
  s.join("us", 1);
  s.commit();
  REQUIRE(s.change_ends());
  const NodeId drained = s.replicas("k")[0];
  for (const NodeId node : s.world.nodes())
    if (node != drained) s.world.kill(node);
  s.pass(8s);
  REQUIRE(s.put(drained, "k", "v", {.quorum = 1}));
  s.world.kill(drained);
  for (const NodeId node : s.world.nodes())
    if (node != drained) s.world.start(node);
  s.pass(20s);
  s.carry_out(cluster::StageWeight{drained, 0});
  s.commit();
  REQUIRE(s.change_ends());
  const NodeId owner = s.replicas("k")[0];
  CHECK(sync_status(s, owner) == 504);
  s.world.start(drained);
  REQUIRE(s.soon([&] { return sync_status(s, owner) == 200; }));
  CHECK(s.held(owner, "k") == Roles::Values{"v"});
}

}  // namespace
}  // namespace ouro::node::holders_test
