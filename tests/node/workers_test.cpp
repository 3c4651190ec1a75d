// How a node reports its background workers.
#include "tests/node/disk_probe.hpp"
#include "tests/node/region_stage.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace ouro::node::workers_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

nlohmann::json worker_of(const DiskProbe& probe, const std::string& name) {
  const auto document = nlohmann::json::parse(probe.ask("/v1/workers?node=n1").body.view());
  for (const nlohmann::json& worker : document.at("nodes").at(0).at("workers"))
    if (worker.at("name") == name) return worker;
  return nullptr;
}

TEST_CASE("a sweep that keeps failing is reported until it succeeds", "[workers]") {
  SimCluster cluster(1, {.nodes = 1, .n = 1});
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(n1); }));
  const DiskProbe probe{cluster, n1};
  REQUIRE(probe.ask("/v1/kv/b/k", HttpMethod::put).status == 201);
  REQUIRE(probe.compact_all());
  REQUIRE(probe.ask("/v1/buckets/b", HttpMethod::del).status / 100 == 2);
  probe.leave_free(0);
  cluster.scheduler().run_for(1min);
  CHECK_FALSE(probe.says("/v1/overview", "worker_stuck"));
  CHECK_FALSE(cluster.failing_workers().empty());
  CHECK(worker_of(probe, "bucket_sweep").at("state") == "failing");
  CHECK(probe.says("/v1/overview", "bucket_sweep, that keeps failing"));
  CHECK(probe.says("/metrics", R"(ouro_worker_stuck{worker="bucket_sweep"} 1)"));

  probe.disk().set_capacity(UINT64_MAX);
  CHECK(cluster.failing_workers().empty());
  cluster.scheduler().run_for(5s);
  CHECK_FALSE(probe.says("/v1/overview", "worker_stuck"));
  CHECK(worker_of(probe, "bucket_sweep").at("last_error_at").is_string());
}

TEST_CASE("the simulator reports a worker that waits although all members run", "[workers]") {
  SimCluster cluster(1, {.nodes = 2, .n = 2, .arcs = 4});
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 2; }));
  cluster.network().isolate(n2);
  cluster.scheduler().run_for(11min);  // until a sync barrier is due
  CHECK_FALSE(cluster.failing_workers().empty());
  cluster.network().heal();
  CHECK(cluster.failing_workers().empty());
}

TEST_CASE("a region's lag that cannot be saved is reported", "[workers]") {
  RegionStage s(in_regions("eu:1,us:1"), "eu:1,us:1");
  const DiskProbe probe{s.world, n1};
  probe.leave_free(0);
  s.pass(1min);
  CHECK(worker_of(probe, "region_lag").at("state") == "failing");
  probe.disk().set_capacity(UINT64_MAX);
  s.pass(1min);
  CHECK(worker_of(probe, "region_lag").at("state") == "idle");
}

TEST_CASE("the coordinator of a stalled change is waiting", "[workers]") {
  SimCluster cluster(3, {.nodes = 3});
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  const NodeId joiner = cluster.add();
  REQUIRE(cluster.wait(30s, [&] { return cluster.ready(joiner); }));
  const auto plan = cluster.plan(n1, 10s);
  REQUIRE(plan.has_value());
  REQUIRE(cluster.commit(n1, plan->hash, 10s).has_value());
  cluster.kill(joiner);
  cluster.scheduler().run_for(70s);
  const DiskProbe probe{cluster, n1};
  CHECK(probe.says("/v1/workers", "the change waits"));
  cluster.start(joiner);
  REQUIRE(cluster.wait(2min, [&] { return !cluster.state(n1)->change; }));
  cluster.scheduler().run_for(5s);
  CHECK_FALSE(probe.says("/v1/workers", "the change waits"));
}

TEST_CASE("a worker names the member that it waits for", "[workers]") {
  SimClusterOptions options;
  close_boots_early(options);
  SimCluster cluster(2, options);
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == 3; }));
  const DiskProbe probe{cluster, n1};
  cluster.kill(n3);
  cluster.kill(n2);
  cluster.start(n2);
  cluster.scheduler().run_for(20s);
  CHECK(worker_of(probe, "boot_closer").at("state") == "waiting");
  CHECK(worker_of(probe, "boot_closer").at("reason") == "n3 is unreachable");
  cluster.start(n3);
  cluster.scheduler().run_for(20s);
  CHECK(worker_of(probe, "boot_closer").at("state") == "idle");
}

}  // namespace
}  // namespace ouro::node::workers_test
