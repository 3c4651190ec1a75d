// Fills, corrupts and inspects the disk of a simulated node.
#pragma once

#include "sim/run.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::node {

struct DiskProbe {
  static constexpr const char* data = "/data0/data";
  static constexpr const char* meta = "/data0/meta";
  static constexpr const char* shards = "/data0/strong";

  sim::FileSystem& disk() const { return cluster.machine(node).disk(); }

  /// Paths in `directory` that end in `suffix`.
  std::vector<std::string> files(const std::string& directory, std::string_view suffix) const {
    std::vector<std::string> paths;
    const auto names = disk().list(directory);
    REQUIRE(names);
    for (const std::string& name : *names)
      if (name.ends_with(suffix)) paths.push_back((directory + "/").append(name));
    return paths;
  }

  std::uint64_t data_bytes() const {
    std::uint64_t bytes = 0;
    for (const char* suffix : {".sst", ".val", ".wal"})
      for (const std::string& path : files(data, suffix)) bytes += *disk().file_size(path);
    return bytes;
  }

  /// Cuts off the second half of the largest log segment of a database. The node must not run.
  void shorten_log(const std::string& directory) const {
    const auto size = [this](const std::string& path) { return disk().bytes(path).size(); };
    const std::string largest = std::ranges::max(files(directory, ".wal"), {}, size);
    disk().truncate(largest, size(largest) / 2);
  }

  void leave_free(std::uint64_t bytes) const {
    constexpr std::uint64_t large = std::uint64_t{1} << 40;
    disk().set_capacity(large);
    disk().set_capacity(large - *disk().free_space("/") + bytes);
  }

  HttpResponse ask(std::string_view target, HttpMethod method = HttpMethod::get) const {
    sim::SimWorld& world = cluster.machine(node).world();
    HttpRequest request;
    request.head.method = method;
    request.head.target = target;
    request.received = world.loop(0).clock().now();
    auto response = sim::run(cluster.scheduler(), world.life(),
                             cluster.node(node).http(0).answer(request), std::chrono::seconds(30));
    REQUIRE(response.has_value());
    return *std::move(response);
  }

  bool says(std::string_view target, std::string_view text) const {
    return ask(target).body.view().contains(text);
  }

  /// The first sample whose line begins with `name`.
  double metric(const std::string& name) const {
    const std::string text(ask("/metrics").body.view());
    const std::size_t line = text.find("\nouro_storage_" + name);
    REQUIRE(line != std::string::npos);
    return std::strtod(text.c_str() + text.find(' ', line), nullptr);
  }

  /// Ready, with nothing corrupt and nothing being rebuilt.
  bool is_sound() const {
    return ask("/readyz").status == 200 && metric("corrupt_files") == 0 &&
           metric("rebuilding_ratio") == 0;
  }

  /// On all nodes.
  void start_scrub() const { REQUIRE(ask("/v1/scrub/start", HttpMethod::post).status == 200); }

  /// Compacts all nodes, which reads every block. False if that does not end.
  bool compact_all() const {
    REQUIRE(ask("/v1/compact", HttpMethod::post).status == 200);
    return cluster.wait(std::chrono::minutes(1),
                        [&] { return !says("/v1/compaction", "running"); });
  }

  SimCluster& cluster;
  NodeId node;
};

}  // namespace ouro::node
