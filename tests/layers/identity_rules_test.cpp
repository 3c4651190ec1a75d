// When the reports of its peers stop a node.
#include "node/bootstrap/identity_rules.hpp"

#include "tests/support/catch.hpp"

#include <optional>

namespace ouro::node::identity_rules_test {
namespace {

/// Node 1 starts its third boot, and node 2 reports the second.
struct Restart {
  Restart() {
    report.peer.phase = NodePhase::active;
    report.peer.cluster = own.cluster;
    report.peer.node = NodeId{2};
    report.record.emplace();
    report.record->run = 77;
    report.record->boot = 20;
  }

  bool stops_for_good() const {
    const std::optional<StopReason> reason = find_stop_reason(own, NodeDescription(), {report});
    return reason && reason->permanent;
  }

  cluster::Identity own{.cluster = 5, .node = NodeId{1}, .boot = 30, .earlier_boots = {10, 20, 30}};
  PeerReport report;
};

TEST_CASE("a copy of a data directory stops if a boot that it does not know is registered") {
  Restart restart;
  CHECK(!restart.stops_for_good());
  for (const Boot unknown : {25U, 40U}) {
    restart.report.record->boot = unknown;
    CHECK(restart.stops_for_good());
  }
}

TEST_CASE("only its own cluster can tell a node that it was declared lost") {
  Restart restart;
  restart.report.record->fate = MemberFate::lost;
  CHECK(restart.stops_for_good());
  ++restart.report.peer.cluster;
  CHECK(!restart.stops_for_good());
}

}  // namespace
}  // namespace ouro::node::identity_rules_test
