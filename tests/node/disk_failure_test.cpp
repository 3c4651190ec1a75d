// A node exits after a disk error only if the others can serve its data, and only once.
#include "node/upkeep/restart_policy.hpp"
#include "tests/node/disk_probe.hpp"
#include "tests/support/fixed_metadata.hpp"

#include <set>
#include <string>
#include <vector>

namespace ouro::node::disk_failure_test {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

cluster::ViewParts three_nodes() {
  cluster::Settings settings;
  settings.cluster = 7;
  settings.arcs = 16;
  for (const NodeId id : {n1, n2, n3}) {
    const std::string name = "n" + std::to_string(to_integer(id));
    settings.nodes.push_back({id, name, name, 7070, 7170, "", 1});
  }
  return cluster::first_view(settings).parts();
}

std::string needs_n1(cluster::ViewParts parts, std::set<NodeId> healthy = {n2, n3},
                     std::vector<NodeId> voters = {n1, n2, n3}) {
  return data_that_needs(n1, cluster::View(std::move(parts)),
                         {std::move(healthy), std::move(voters)});
}

TEST_CASE("a node is needed unless the others have a majority of everything", "[restart]") {
  CHECK(needs_n1(three_nodes()).empty());
  CHECK(needs_n1(three_nodes(), {n2}) == "the cluster metadata");
  CHECK(needs_n1(three_nodes(), {n2, n3}, {n1}) == "the cluster metadata");
  CHECK(needs_n1(three_nodes(), {n2}, {n2}) == "buckets with the default properties");
}

TEST_CASE("a node is needed for a bucket with few replicas or a large read quorum", "[restart]") {
  for (const unsigned n : {1U, 2U}) {
    cluster::ViewParts parts = three_nodes();
    parts.buckets["b"].n = n;
    CHECK(needs_n1(parts) == "bucket b");
  }
  cluster::ViewParts parts = three_nodes();
  parts.buckets["b"].w = 3;
  CHECK(needs_n1(parts).empty());
  parts.buckets["b"].r = 3;
  CHECK(needs_n1(parts) == "bucket b");
}

TEST_CASE("with regions, a node is needed for the quorum of its bucket's scope",
          "[restart][regions]") {
  constexpr cluster::RegionId eu{0}, us{1};
  constexpr NodeId n4{4}, n5{5};
  cluster::ViewParts parts = three_nodes();
  std::vector<NodeId> owners(parts.ring.arc_count(), n4);
  owners.back() = n5;
  parts.regions.others.emplace(us, ring::Ring(1, owners, {{n4, "", 1}, {n5, "", 1}}));
  for (const NodeId id : {n4, n5}) parts.nodes.push_back({id, "", "", 1, 2, "", 1, false, us});
  parts.region_names = {{eu, "eu"}, {us, "us"}};
  cluster::BucketProperties bucket;
  bucket.n = 5;
  bucket.regions = {{eu, 3}, {us, 2}};
  bucket.layout_family = 5;
  parts.buckets["b"] = bucket;
  CHECK(needs_n1(parts, {n2, n3}).empty());
  parts.buckets["b"].scope = cluster::Scope::global;
  CHECK(needs_n1(parts, {n2, n3}) == "bucket b");
  CHECK(needs_n1(parts, {n2, n3, n4}).empty());
}

TEST_CASE("a node is needed for the shards whose majority it belongs to", "[restart]") {
  const auto with_shard = [](const std::vector<NodeId>& voters) {
    cluster::ViewParts parts = three_nodes();
    parts.buckets["s"].conflicts = cluster::Conflicts::strong;
    parts.buckets["s"].n = static_cast<unsigned>(voters.size());
    cluster::ShardPlacement& shard = parts.strong["s"].shards.emplace_back();
    shard.wanted = shard.voters = shard.replicas = voters;
    return needs_n1(parts);
  };
  CHECK(with_shard({n1, n2, n3}).empty());
  CHECK(with_shard({n2}).empty());
  CHECK(with_shard({n1, n2}) == "bucket s");
}

TEST_CASE("the exit waits until the others have been healthy for a while", "[restart]") {
  const Instant start;
  RestartPolicy policy(start, false);
  CHECK_FALSE(policy.look("", true, start).exit);
  CHECK(policy.look("bucket b", true, start + 9s).remedy.contains("bucket b"));
  CHECK_FALSE(policy.look("", true, start + 10s).exit);
  CHECK_FALSE(policy.look("", true, start + 19s).exit);
  CHECK(policy.look("", true, start + 20s).exit);
}

TEST_CASE("a recurring error, or a run that is not recorded, never leads to an exit", "[restart]") {
  const auto exits = [](bool restarted, bool recorded, Duration failure) {
    const Instant start;
    RestartPolicy policy(start, restarted);
    policy.look("", recorded, start + failure);
    return policy.look("", recorded, start + failure + 24h).exit;
  };
  CHECK(exits(false, true, 1s));
  CHECK_FALSE(exits(false, false, 1s));
  CHECK_FALSE(exits(true, true, 59min));
  CHECK(exits(true, true, 61min));
}

struct FailingNodes {
  explicit FailingNodes(unsigned count = 3) : cluster(7, {.nodes = count, .n = count}) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == count; }));
    pass(2s);
  }

  void pass(Duration time) { cluster.scheduler().run_for(time); }
  /// Every change of a file below `directory` fails from now on.
  void break_disk(NodeId node, const std::string& directory = "/") {
    cluster.machine(node).disk().fail_when(
        [directory](sim::Operation operation, const std::string& path) {
          const bool fails = sim::changes_disk(operation) && path.starts_with(directory);
          return fails ? std::optional(ErrorCode::io) : std::nullopt;
        });
  }
  bool put(NodeId at, unsigned w) {
    const kv::Put request{{"b", "k"}, SharedBytes(std::string("v")), "text/plain", {}, w, {}};
    const auto done = sim::run(cluster.scheduler(), sim::outside, cluster.put(at, request, 3s), 5s);
    return done && *done && (**done).has_value();
  }
  bool exits(NodeId node) {
    return cluster.wait(25s, [&] { return cluster.failure(node).has_value(); });
  }
  void restart(NodeId node) {
    cluster.kill(node);
    cluster.machine(node).disk().fail_when(nullptr);
    cluster.start(node);
    REQUIRE(cluster.wait(30s, [&] { return cluster.ready(node); }));
  }

  SimCluster cluster;
};

TEST_CASE("a node exits after a disk error, and stays up if it recurs", "[restart]") {
  FailingNodes t;
  t.break_disk(n1);
  REQUIRE(t.put(n2, 2));
  REQUIRE(t.exits(n1));
  CHECK(t.cluster.failure(n1)->code == ErrorCode::io);
  t.restart(n1);
  CHECK(t.put(n1, 3));
  t.break_disk(n1);
  REQUIRE(t.put(n2, 2));
  CHECK_FALSE(t.exits(n1));
  CHECK(DiskProbe{t.cluster, n2}.says("/v1/overview", "within an hour of a restart"));
}

TEST_CASE("a node that was shut down before is restarted after a disk error", "[restart]") {
  FailingNodes t;
  REQUIRE(sim::run(t.cluster.scheduler(), t.cluster.machine(n1).world().life(),
                   t.cluster.node(n1).close(), 30s));
  t.restart(n1);
  t.pass(2s);
  t.break_disk(n1);
  REQUIRE(t.put(n2, 2));
  CHECK(t.exits(n1));
}

TEST_CASE("a node exits after an error of its metadata database", "[restart]") {
  FailingNodes t;
  t.break_disk(n1, DiskProbe::meta);
  static_cast<void>(t.cluster.carry_out(n2, cluster::SetBucket{"c", {}}, 5s));
  CHECK(t.exits(n1));
}

TEST_CASE("nodes that fail together stay up until the others can serve again", "[restart]") {
  FailingNodes t;
  t.break_disk(n1);
  t.break_disk(n2);
  static_cast<void>(t.put(n3, 1));
  CHECK_FALSE(t.exits(n1));
  CHECK_FALSE(t.cluster.failure(n2).has_value());
  CHECK(DiskProbe{t.cluster, n1}.says("/readyz", "no quorum for the cluster metadata"));
  t.restart(n2);
  CHECK(t.exits(n1));
}

TEST_CASE("the only node stays up after a disk error", "[restart]") {
  FailingNodes t(1);
  t.break_disk(n1);
  CHECK_FALSE(t.put(n1, 1));
  CHECK_FALSE(t.exits(n1));
}

}  // namespace ouro::node::disk_failure_test
