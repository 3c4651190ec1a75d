// Simulated nodes with encryption at rest: keys are checked first, rotate online, and never hide
// corruption or pass for it.
#include "base/coding.hpp"
#include "node/upkeep/key_rotation.hpp"
#include "tests/engine/test_keys.hpp"
#include "tests/node/disk_probe.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <stdexcept>
#include <string>

namespace ouro::node::encryption_test {

using namespace std::chrono_literals;

constexpr NodeId n1{1};

std::string id_of_key(const char* name) {
  return key_id_text(engine::test_keyring(name)->active_id());
}

struct EncryptedNodes {
  EncryptedNodes(unsigned count, std::string first_keys)
      : keys(std::move(first_keys)), cluster(7, options(count)) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == count; }));
  }

  SimClusterOptions options(unsigned count) {
    SimClusterOptions made{.nodes = count, .n = count};
    made.configure = [this](NodeId, NodeConfig& config) {
      if (!keys.empty()) config.load_master_keys = [this] { return engine::test_keyring(keys); };
    };
    return made;
  }
  template <class T>
  T run(Task<std::optional<T>> task) {
    auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    REQUIRE((outcome && *outcome));
    return std::move(**outcome);
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string key = "planted" + std::to_string(model.size());
      std::string& value = model[key];
      while (value.size() < 2000) put_fixed(value, random.next());
      REQUIRE(run(cluster.put(n1, {"b", key}, value, std::nullopt, 3s)).has_value());
    }
    cluster.scheduler().run_for(1s);
  }
  bool has_all_data() {
    return std::ranges::all_of(model, [&](const auto& entry) {
      const auto found = run(cluster.get(n1, {"b", entry.first}, 1U, 3s));
      return found && found->values.size() == 1 && found->values[0].value.view() == entry.second;
    });
  }
  void restart() {
    if (cluster.running(n1)) cluster.kill(n1);
    cluster.start(n1);
    REQUIRE(cluster.wait(60s, [&] { return cluster.ready(n1); }));
  }
  std::vector<NodeFile> files() {
    const auto listed = list_node_files(first.disk(), "/data0");
    REQUIRE(listed);
    return *listed;
  }
  std::set<std::string> keys_in_use() {
    std::set<std::string> ids;
    for (const NodeFile& each : files()) ids.insert(key_id_text(each.file.key));
    return ids;
  }
  bool rewrites() {
    REQUIRE(first.ask("/v1/encryption/rewrite?node=n1", HttpMethod::post).status == 200);
    REQUIRE(cluster.wait(2min, [&] { return !first.says("/v1/encryption?node=n1", "running"); }));
    return first.says("/v1/encryption?node=n1", R"("rewrite":"done")");
  }

  std::string keys;  // what the next load returns
  SimCluster cluster;
  DiskProbe first{cluster, n1};
  SeededRandom random{3};
  std::map<std::string, std::string> model;
};

TEST_CASE("a node with a slow disk reports whether it encrypts, but no old figures",
          "[encryption]") {
  for (const bool encrypts : {false, true}) {
    EncryptedNodes t(1, encrypts ? "a" : "");
    CHECK(t.first.says("/v1/encryption", "outdated_files"));
    t.cluster.machine(n1).lane_timing() = {1s, 1s};
    CHECK(t.first.says("/v1/encryption", encrypts ? R"("enabled":true)" : R"("enabled":false)"));
    CHECK(t.first.says("/v1/encryption", R"("stale":true)"));
    CHECK(t.first.says("/v1/encryption", R"("rewrite":"idle")"));
    CHECK_FALSE(t.first.says("/v1/encryption", "outdated_files"));
  }
}

TEST_CASE("a plain node turns encryption on by a restart, and rotates its key online",
          "[encryption]") {
  EncryptedNodes t(1, "");
  t.fill(25);
  CHECK(t.first.says("/v1/encryption", R"("enabled":false)"));
  CHECK_FALSE(t.rewrites());
  t.keys = "a";
  t.restart();
  CHECK(t.keys_in_use() == std::set<std::string>{"plain", id_of_key("a")});
  REQUIRE(t.rewrites());
  CHECK(t.keys_in_use() == std::set{id_of_key("a")});

  t.keys = "b";
  CHECK_FALSE(t.rewrites());
  CHECK(t.first.says("/v1/encryption", "it is the active key"));
  t.keys = "ba";
  const auto reload = [&] {
    return *sim::run(t.cluster.scheduler(), t.cluster.machine(n1).world().life(),
                     t.cluster.node(n1).reload_keys(), 10s);
  };
  REQUIRE(reload());
  t.keys = "b";
  CHECK_FALSE(reload());
  t.keys = "ba";
  t.fill(3);
  REQUIRE(t.rewrites());
  CHECK(t.keys_in_use() == std::set{id_of_key("b")});
  t.keys = "b";
  CHECK(reload());
  t.cluster.power_loss(n1, {sim::UnsyncedBytes::lost, sim::UnsyncedNames::lost, 0});
  t.restart();
  CHECK(t.has_all_data());
}

TEST_CASE("a rewrite that is requested during another uses the newer key", "[encryption]") {
  EncryptedNodes t(1, "a");
  t.fill(25);
  t.keys = "ba";
  REQUIRE(t.first.ask("/v1/encryption/rewrite?node=n1", HttpMethod::post).status == 200);
  const auto has_begun = [&] { return t.keys_in_use().contains(id_of_key("b")); };
  REQUIRE(t.cluster.scheduler().run_until(has_begun, 10s));
  t.keys = "cba";
  REQUIRE(t.rewrites());
  CHECK(t.keys_in_use() == std::set{id_of_key("c")});
}

TEST_CASE("a member with a wrong or missing key does not start, and repairs nothing",
          "[encryption]") {
  EncryptedNodes t(3, "a");
  t.fill(5);
  t.cluster.kill(n1);
  const std::uint64_t changes = t.first.disk().changes();
  for (const char* const keys : {"b", ""}) {
    t.keys = keys;
    std::string error;
    try {
      t.cluster.start(n1);
    } catch (const std::runtime_error& thrown) {
      error = thrown.what();
    }
    CHECK(error.contains("encrypted with master key " + id_of_key("a")));
    t.cluster.kill(n1);
  }
  CHECK(t.first.disk().changes() == changes);
  t.keys = "a";
  t.restart();
  CHECK(t.has_all_data());
}

TEST_CASE("corruption of encrypted files heals, and a rewrite covers what the repairs kept",
          "[encryption]") {
  EncryptedNodes t(3, "a");
  t.fill(40);
  REQUIRE(t.first.compact_all());
  std::vector<NodeFile> files = t.files();
  std::erase_if(files, [](const NodeFile& each) { return !each.file.path.ends_with(".sst"); });
  const NodeFile largest =
      std::ranges::max(files, {}, [](const NodeFile& f) { return f.file.bytes; });
  t.first.disk().flip(largest.file.path, largest.file.bytes / 3);
  REQUIRE(t.first.compact_all());
  REQUIRE(t.cluster.wait(
      90s, [&] { return t.first.metric("quarantined_files") > 0 && t.first.is_sound(); }));
  CHECK(t.has_all_data());

  t.fill(3);
  t.cluster.kill(n1);
  t.first.disk().flip(t.first.files(DiskProbe::data, ".wal").back(), 260);
  t.restart();
  CHECK(t.first.disk().exists("/data0/data/lost"));
  CHECK(t.has_all_data());
  t.keys = "ba";
  REQUIRE(t.rewrites());
  CHECK(t.keys_in_use() == std::set{id_of_key("b")});
}

}  // namespace ouro::node::encryption_test
