// `ouro doctor` reports nodes that hold very unequal amounts, and why.
#include "cli/commands/balance_report.hpp"
#include "tests/support/catch.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::cli::balance_report_test {
namespace {

constexpr std::uint64_t mib = 1 << 20;

/// Two nodes, each with ten arcs of 10 MiB. Tests change the first.
struct Documents {
  Documents() {
    for (const char* name : {"n1", "n2"}) {
      overview["nodes"].push_back(
          {{"name", name}, {"weight", 1}, {"status", "active"}, {"stale", false}});
      arcs["nodes"].push_back({{"node", name},
                               {"measuring", false},
                               {"bytes", std::vector(10, 10 * mib)},
                               {"largest_arc_bucket", "events"},
                               {"table_bytes", 100 * mib}});
    }
  }
  Json& node() { return overview["nodes"][0]; }
  Json& figures() { return arcs["nodes"][0]; }
  bool reports(const std::string& text) const {
    const std::vector<BalanceFinding> found = balance_findings(overview, arcs);
    return found.size() == 1 && found.front().what.contains(text);
  }

  Json overview, arcs;
};

TEST_CASE("an imbalance is reported with its reason", "[balance]") {
  Documents d;
  SECTION("a large partition") {
    d.figures()["bytes"][3] = 500 * mib;
    CHECK(d.reports("is in one arc, above all of bucket events"));
  }
  SECTION("more arcs") {
    d.figures()["bytes"] = std::vector(30, 10 * mib);
    CHECK(d.reports("in 30 arcs and n2 in 10"));
  }
  SECTION("garbage or hints") {
    d.figures()["table_bytes"] = 2000 * mib;
    CHECK(d.reports("garbage"));
    d.node()["hints"]["bytes"] = 1500 * mib;
    CHECK(d.reports("of hints"));
  }
}

TEST_CASE("expected differences are no imbalance", "[balance]") {
  Documents d;
  d.figures()["bytes"] = std::vector(30, 10 * mib);
  SECTION("a larger weight") { d.node()["weight"] = 3; }
  SECTION("another region") { d.node()["region"] = "eu"; }
  SECTION("an outdated size") { d.figures()["measuring"] = true; }
  SECTION("a node without arcs") { d.overview["nodes"][1]["status"] = "staged"; }
  SECTION("little data") {
    d.figures()["bytes"] = std::vector(1, 10 * mib);
    d.arcs["nodes"][1]["bytes"] = Json::array();
  }
  CHECK(balance_findings(d.overview, d.arcs).empty());
}

TEST_CASE("nodes are compared only in a cluster at rest", "[balance]") {
  Documents d;
  CHECK(can_compare_nodes(d.overview));
  SECTION("arcs move") { d.overview["transfers"]["arcs"] = 1; }
  SECTION("a node does not respond") { d.node()["stale"] = true; }
  CHECK_FALSE(can_compare_nodes(d.overview));
}

}  // namespace
}  // namespace ouro::cli::balance_report_test
