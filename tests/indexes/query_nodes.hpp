// A simulated cluster whose indexes and queries are used through the REST API.
#pragma once

#include "sim/run.hpp"
#include "tests/node/index_audit.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/sim_transport.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace ouro::node::query_test {

using namespace std::chrono_literals;
using nlohmann::json;
using Keys = std::vector<std::string>;

constexpr NodeId n1{1}, n2{2}, n3{3};

struct Nodes {
  explicit Nodes(unsigned count = 3, std::uint64_t seed = 1) : Nodes(shape(count), seed) {}

  Nodes(const SimClusterOptions& options, std::uint64_t seed) : cluster(seed, options) {
    REQUIRE(cluster.wait(60s, [&] { return cluster.serving().size() == cluster.nodes().size(); }));
    cluster.scheduler().run_for(3s);
  }

  static SimClusterOptions shape(unsigned count) {
    SimClusterOptions options;
    options.nodes = count;
    options.loops = 2;
    options.repair.build_keys = 4;
    options.repair.interval = 24h;
    return options;
  }

  consistency::RestResponse send(consistency::RestRequest request, NodeId at = n1) {
    request.timeout = 40s;
    auto sending = transport.send(to_integer(at) - 1, std::move(request));
    return sim::run(cluster.scheduler(), sim::outside, std::move(sending), 60s).value();
  }

  /// The body of a request that must succeed.
  json ok(const std::string& method, const std::string& target, const std::string& body = "",
          NodeId at = n1) {
    const consistency::RestResponse response = send({method, target, body}, at);
    INFO(method << " " << target << ": " << response.body);
    REQUIRE(response.status / 100 == 2);
    return json::parse(response.body, nullptr, false);
  }

  /// Such as "404 unknown_index".
  std::string problem(const std::string& method, const std::string& target,
                      const std::string& body = "") {
    const consistency::RestResponse response = send({method, target, body});
    const json document = json::parse(response.body, nullptr, false);
    return std::to_string(response.status) + " " +
           (document.is_object() ? document.value("code", "") : "");
  }

  void declare(const std::string& index, const std::string& definition) {
    ok("PUT", "/v1/indexes/" + index, definition);
    await_ready(index);
  }

  void await_ready(const std::string& index, NodeId at = n1) {
    for (int look = 0; ok("GET", "/v1/indexes/" + index, "", at).at("state") != "ready"; ++look) {
      REQUIRE(look < 300);
      cluster.scheduler().run_for(100ms);
    }
  }

  /// Of all pages.
  Keys keys(const std::string& index, const std::string& query, NodeId at = n1) {
    Keys found;
    for (json body = json::parse(query);;) {
      const json page = ok("POST", "/v1/query/" + index, body.dump(), at);
      for (const json& item : page.at("items")) found.push_back(item.at("key"));
      if (page.at("more") == false) return found;
      body["cursor"] = page.at("cursor");
    }
  }

  /// Keys k0, k1, ... with the field n.
  void fill(int count) {
    for (int i = 0; i < count; ++i)
      ok("PUT", "/v1/kv/b/k" + std::to_string(i), json{{"n", i}}.dump());
  }

  IndexAudit audit(NodeId machine) {
    cluster.kill(machine);
    IndexAudit found;
    cluster.offline_data(machine, [&found](engine::Db& data, const std::string&) {
      found = audit_indexes(data, 0);
    });
    CHECK(found.unbuilt.empty());
    CHECK(found.missing.empty());
    CHECK(found.left_over.empty());
    return found;
  }

  SimCluster cluster;
  SimTransport transport{cluster};
};

}  // namespace ouro::node::query_test
