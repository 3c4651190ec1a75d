#include "kv/scan/coverage.hpp"

#include "runtime/deadline.hpp"
#include "tests/support/catch.hpp"

namespace coverage_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

using Nodes = std::vector<NodeId>;
constexpr NodeId a{1}, b{2}, c{3}, d{4};

bool everybody(NodeId) { return true; }

}  // namespace

TEST_CASE("this node is asked first, then who was asked for the arc before") {
  Coverage coverage(a);
  CHECK(coverage.choose(Nodes{b, c, a}, 2, everybody) == Nodes{a, b});
  CHECK(coverage.choose(Nodes{c, b, a}, 2, everybody) == Nodes{a, b});
  CHECK(coverage.choose(Nodes{d, c, b}, 2, everybody) == Nodes{b, d});
  CHECK(coverage.choose(Nodes{c, d, b}, 2, everybody) == Nodes{b, d});
}

TEST_CASE("a replica that looks dead is asked only where no other is left") {
  Coverage coverage(a);
  const auto not_b = [](NodeId node) { return node != b; };
  CHECK(coverage.choose(Nodes{b, c, d}, 2, not_b) == Nodes{c, d});
  CHECK(coverage.choose(Nodes{b, c}, 2, not_b) == Nodes{c, b});
}

TEST_CASE("who failed is not asked again, and too few replicas are none") {
  Coverage coverage(a);
  coverage.failed(a);
  CHECK(coverage.choose(Nodes{a, b, c}, 2, everybody) == Nodes{b, c});
  coverage.failed(c);
  CHECK(coverage.choose(Nodes{a, b, c}, 2, everybody).empty());
  CHECK(coverage.choose(Nodes{a, b, c}, 1, everybody) == Nodes{b});
}

TEST_CASE("an overloaded replica is asked once more, and then makes the scan overloaded") {
  Coverage coverage(NodeId{1});
  const auto reachable = [](NodeId) { return true; };
  coverage.failed(NodeId{2}, {ErrorCode::busy, "the arc is being rebuilt"});
  CHECK_FALSE(coverage.overload());
  coverage.failed(NodeId{3}, disk_overloaded());
  CHECK(coverage.wait_for_slow(reachable));
  coverage.failed(NodeId{3}, disk_overloaded());
  CHECK_FALSE(coverage.wait_for_slow(reachable));
  CHECK(coverage.overload().value_or(Failure()).code == FailureCode::overloaded);
}

}  // namespace coverage_test
