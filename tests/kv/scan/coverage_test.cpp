#include "kv/scan/coverage.hpp"

#include "runtime/deadline.hpp"
#include "tests/support/catch.hpp"

namespace coverage_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using Nodes = std::vector<NodeId>;
constexpr NodeId a{1}, b{2}, c{3}, d{4};

/// Of node `a`.
Coverage coverage_with(NodeId node = {}, PeerStatus status = {}) {
  return Coverage(ReplicaSelector(a, ReadDemand::range, [node, status](NodeId asked) {
    return asked == node ? status : PeerStatus();
  }));
}

}  // namespace

TEST_CASE("this node is asked first, then who was asked for the arc before") {
  Coverage coverage = coverage_with();
  CHECK(coverage.choose(Nodes{b, c, a}, 2) == Nodes{a, b});
  CHECK(coverage.choose(Nodes{c, b, a}, 2) == Nodes{a, b});
  CHECK(coverage.choose(Nodes{d, c, b}, 2) == Nodes{b, d});
  CHECK(coverage.choose(Nodes{c, d, b}, 2) == Nodes{b, d});
}

TEST_CASE("a replica that looks dead is asked only where no other is left") {
  Coverage coverage = coverage_with(b, {.reachable = false});
  CHECK(coverage.choose(Nodes{b, c, d}, 2) == Nodes{c, d});
  CHECK(coverage.choose(Nodes{b, c}, 2) == Nodes{c, b});
}

TEST_CASE("who failed is not asked again, and too few replicas are none") {
  Coverage coverage = coverage_with();
  coverage.failed(a);
  CHECK(coverage.choose(Nodes{a, b, c}, 2) == Nodes{b, c});
  coverage.failed(c);
  CHECK(coverage.choose(Nodes{a, b, c}, 2).empty());
  CHECK(coverage.choose(Nodes{a, b, c}, 1) == Nodes{b});
}

TEST_CASE("an overloaded replica is asked once more, and then makes the scan overloaded") {
  Coverage coverage = coverage_with();
  coverage.failed(NodeId{2}, {ErrorCode::corruption, "the arc is being rebuilt"});
  CHECK_FALSE(coverage.overload());
  coverage.failed(NodeId{3}, disk_overloaded());
  CHECK(coverage.wait_for_slow());
  coverage.failed(NodeId{3}, {ErrorCode::busy, "in any words"});
  CHECK_FALSE(coverage.wait_for_slow());
  CHECK(coverage.overload().value_or(Failure()).code == FailureCode::overloaded);
}

TEST_CASE("a slow replica is asked only where no other is left") {
  Coverage coverage = coverage_with(b, {.slow = true});
  CHECK(coverage.choose(Nodes{b, c}, 2) == Nodes{c, b});
  CHECK(coverage.choose(Nodes{b, c, d}, 2) == Nodes{c, d});
}

TEST_CASE("a late replica is avoided until it responds, or until the scan must wait for it") {
  Coverage coverage = coverage_with();
  coverage.timed_out(b);
  CHECK(coverage.choose(Nodes{a, b}, 2).empty());
  coverage.responded(b);
  CHECK(coverage.choose(Nodes{a, b}, 2) == Nodes{a, b});
  coverage.timed_out(b);
  CHECK(coverage.wait_for_slow());
  coverage.timed_out(b);
  CHECK(coverage.choose(Nodes{a, b}, 2) == Nodes{a, b});
}

}  // namespace coverage_test
