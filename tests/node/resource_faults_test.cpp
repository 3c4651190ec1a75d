// Disks fill up, file descriptors run out and blocks rot while clients write. Once the faults are
// gone, every node must accept writes and the replicas must converge, without any restart.
//
// OURO_SIM_SEED=N runs that seed alone; OURO_RESOURCE_COUNT=M runs M seeds from there.
#include "tests/node/disk_probe.hpp"
#include "tests/node/workload.hpp"

#include <cstdlib>
#include <memory>

namespace ouro::node::resource_faults_test {

using namespace std::chrono_literals;

constexpr Duration fault_time = 12s;

std::uint64_t setting(const char* variable, std::uint64_t otherwise) {
  const char* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// Changes the fault of a random node a few times per second.
class ResourceFaults {
 public:
  ResourceFaults(SimCluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {
    // One node only: with two damaged replicas, acknowledged writes may really be lost.
    if (cluster.nodes().size() >= 3 && random_.one_in(2)) rotting_ = any_node();
    for (Duration at = 1s; at < fault_time; at += 100ms * static_cast<int>(1 + random_.below(8)))
      cluster.scheduler().add(sim::outside, cluster.scheduler().now() + at,
                              sim::Scheduler::Handler([this] { inject(); }));
  }

  void remove(NodeId node) {
    cluster_.machine(node).disk().fail_when(nullptr);
    cluster_.machine(node).disk().set_capacity(UINT64_MAX);
  }

 private:
  NodeId any_node() { return cluster_.nodes()[random_.below(cluster_.nodes().size())]; }

  void inject() {
    const DiskProbe probe{cluster_, any_node()};
    remove(probe.node);
    if (probe.node == rotting_) rot(probe);
    switch (random_.below(8)) {
      case 0:
        return probe.leave_free(random_.one_in(2) ? 0 : random_.below(100'000));
      case 1:
        return probe.disk().fail_when(no_descriptors);
      case 2:
        return probe.disk().fail_when(sporadic_no_space(random_.next()));
      default:
        return;
    }
  }

  void rot(const DiskProbe& probe) {
    const std::vector<std::string> tables = probe.files(DiskProbe::data, ".sst");
    if (tables.empty()) return;
    const std::string& path = tables[random_.below(tables.size())];
    const std::uint64_t size = *probe.disk().file_size(path);
    if (size > 0) probe.disk().flip(path, random_.below(size));
  }

  static std::optional<ErrorCode> no_descriptors(sim::Operation operation, const std::string&) {
    const bool opens = operation == sim::Operation::create || operation == sim::Operation::open ||
                       operation == sim::Operation::sync_directory;
    return opens ? std::optional(ErrorCode::busy) : std::nullopt;
  }

  /// Also hits syncs, as on a thinly provisioned volume.
  static sim::FileSystem::FailWhen sporadic_no_space(std::uint64_t seed) {
    return [random = std::make_shared<SeededRandom>(seed)](sim::Operation operation,
                                                           const std::string&) {
      const bool fails =
          sim::changes_disk(operation) && operation != sim::Operation::remove && random->one_in(10);
      return fails ? std::optional(ErrorCode::no_space) : std::nullopt;
    };
  }

  SimCluster& cluster_;
  SeededRandom random_;
  NodeId rotting_{};
};

bool accepts_write_on_all_replicas(SimCluster& cluster, NodeId at, const std::string& key) {
  kv::Put put{{"probe", key},
              SharedBytes(std::string("v")),
              "text/plain",
              std::nullopt,
              std::min<unsigned>(3, cluster.nodes().size()),
              Instant()};
  put.terms.pw = put.w;
  const auto written = sim::run(cluster.scheduler(), sim::outside, cluster.put(at, put, 5s), 10s);
  return written && *written && (**written).has_value();
}

/// Returns how often a write was interrupted.
double run_with_faults(std::uint64_t seed) {
  SeededRandom shape(seed);
  constexpr unsigned sizes[] = {1, 3, 3, 3, 5};
  SimCluster cluster(seed, {.nodes = sizes[shape.below(std::size(sizes))],
                            .loops = 1 + shape.below(3),
                            .random_encryption = true});
  REQUIRE(cluster.wait(30s, [&] { return cluster.serving() == cluster.nodes(); }));
  Workload workload(cluster, shape.next());
  ResourceFaults faults(cluster, shape.next());
  workload.run(3, fault_time);
  for (const NodeId node : cluster.nodes()) faults.remove(node);
  cluster.scheduler().run_for(3s);
  REQUIRE(DiskProbe{cluster, cluster.nodes().front()}.compact_all());
  cluster.scheduler().run_for(3s);
  double suspensions = 0;
  for (const NodeId node : cluster.nodes()) {
    const DiskProbe probe{cluster, node};
    CAPTURE(to_integer(node), cluster.failure(node) ? cluster.failure(node)->message : "");
    REQUIRE_FALSE(cluster.failure(node).has_value());
    const bool sound = cluster.wait(60s, [&] { return probe.is_sound(); });
    CAPTURE(std::string(probe.ask("/readyz").body.view()));
    REQUIRE(sound);
    suspensions += probe.metric("suspensions");
  }
  for (const NodeId node : cluster.nodes())
    for (int i = 0; i < 4; ++i)
      CHECK(accepts_write_on_all_replicas(cluster, node, std::to_string(4 * to_integer(node) + i)));
  CHECK(workload.acknowledged() > 0);
  const std::vector<std::string> read_problems = workload.verify();
  CAPTURE(read_problems);
  REQUIRE(read_problems.empty());
  const std::vector<std::string> disk_problems = workload.verify_disks();
  CAPTURE(disk_problems);
  CHECK(disk_problems.empty());
  // What the recovery left on disk must also open.
  for (const NodeId node : cluster.nodes())
    if (!cluster.running(node)) cluster.start(node);
  CHECK(cluster.wait(30s, [&] { return cluster.serving() == cluster.nodes(); }));
  return suspensions;
}

TEST_CASE("nodes recover from resource faults without a restart") {
  const std::uint64_t first = setting("OURO_SIM_SEED", 1);
  const std::uint64_t count =
      setting("OURO_RESOURCE_COUNT", std::getenv("OURO_SIM_SEED") != nullptr ? 1 : 40);
  double suspensions = 0;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    INFO("replay with OURO_SIM_SEED=" << seed);
    suspensions += run_with_faults(seed);
  }
  if (count >= 10) CHECK(suspensions > 0);
}

}  // namespace ouro::node::resource_faults_test
