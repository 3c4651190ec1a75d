// A simulated cluster with a model of its values, for tests that fill or corrupt n1's disk.
#pragma once

#include "base/coding.hpp"
#include "tests/node/disk_probe.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace ouro::node::storage_upkeep_test {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3};

struct Nodes {
  explicit Nodes(unsigned count, kv::HintLimits hints = {})
      : cluster(7, {.nodes = count, .n = count, .loops = 2, .hints = hints}) {
    REQUIRE(cluster.wait(30s, [&] { return cluster.serving().size() == count; }));
  }

  template <class T>
  T run(Task<std::optional<T>> task) {
    auto outcome = sim::run(cluster.scheduler(), sim::outside, std::move(task), 10s);
    REQUIRE((outcome && *outcome));
    return std::move(**outcome);
  }
  std::string noise() {
    std::string value;
    while (value.size() < 2000) put_fixed(value, random.next());
    return value;
  }
  bool put(const std::string& key) {
    const std::string value = noise();
    const bool written = run(cluster.put(n1, {"b", key}, value, std::nullopt, 3s)).has_value();
    if (written) model[key] = value;
    return written;
  }
  void fill(int count) {
    for (int i = 0; i < count; ++i) REQUIRE(put(std::to_string(i)));
    pass(1s);
  }
  void remove(const std::string& key) {
    REQUIRE(run(cluster.remove(n1, {"b", key}, std::nullopt, 3s)).has_value());
    model[key] = "absent";
  }
  std::string get(NodeId at, const std::string& key, unsigned r) {
    const auto found = run(cluster.get(at, {"b", key}, r, 3s));
    if (!found) return "failed: " + found.error().detail;
    return found->values.empty() ? "absent" : std::string(found->values[0].value.view());
  }
  /// Keys for which a read gives something else than was written.
  std::size_t wrong(NodeId at, unsigned r) {
    return static_cast<std::size_t>(std::ranges::count_if(
        model, [&](const auto& entry) { return get(at, entry.first, r) != entry.second; }));
  }
  void pass(Duration time) { cluster.scheduler().run_for(time); }
  void start(NodeId node) {
    cluster.start(node);
    const bool ready = cluster.wait(60s, [&] { return cluster.ready(node); });
    INFO((cluster.failure(node) ? cluster.failure(node)->message : ""));
    REQUIRE(ready);
  }
  /// Stops n1 with all of its data in table files.
  void stop_flushed() {
    cluster.kill(n1);
    cluster.offline_data(n1, [](engine::Db& db, const std::string&) { REQUIRE(db.flush_sync()); });
  }
  /// Flips a byte wherever a file of n1 contains `text`.
  void corrupt(const std::string& directory, std::string_view suffix, const std::string& text) {
    int places = 0;
    for (const std::string& path : first.files(directory, suffix))
      if (const std::size_t at = first.disk().bytes(path).find(text); at != std::string::npos) {
        first.disk().flip(path, at);
        ++places;
      }
    REQUIRE(places > 0);
  }
  void corrupt_value(const std::string& key, std::string_view suffix = {}) {
    corrupt(DiskProbe::data, suffix, model.at(key).substr(100, 16));
  }
  /// Flips the first data block of each of n1's files of a table.
  void corrupt_table(const std::string& name) {
    int files = 0;
    for (const std::string& path : first.files(DiskProbe::data, ".sst"))
      if (first.disk().bytes(path).contains(name)) {
        first.disk().flip(path, 80);
        ++files;
      }
    REQUIRE(files > 0);
  }
  bool heals() {
    if (!cluster.wait(90s, [&] { return first.metric("quarantined_files") > 0; })) return false;
    pass(1100ms);  // the progress of a rebuild is sampled once a second
    return cluster.wait(90s, [&] { return first.is_sound(); });
  }

  SimCluster cluster;
  DiskProbe first{cluster, n1};
  SeededRandom random{3};
  std::map<std::string, std::string> model;
};

}  // namespace ouro::node::storage_upkeep_test
