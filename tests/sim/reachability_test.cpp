// The oracle that says which requests must succeed during a fault.
#include "sim/reachability.hpp"

#include "tests/support/catch.hpp"

#include <chrono>
#include <vector>

namespace ouro::sim::reachability_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeId n1{1}, n2{2}, n3{3}, n4{4};
const std::vector<NodeId> three{n1, n2, n3};

TEST_CASE("with one of three links broken every node reaches its quorums") {
  Scheduler scheduler(1);
  Network network(scheduler, 1);
  network.cut(n1, n2);
  const Reachability reachability(network, three);
  for (const NodeId node : three) {
    CHECK(reachability.reaches_quorum(node, three));
    CHECK(reachability.reaches_leaders(node, {three, three}));
  }
}

TEST_CASE("a link that fails in one direction does not count, nor does a node that is down") {
  Scheduler scheduler(1);
  Network network(scheduler, 1);
  SECTION("for packets") { network.cut(n2, n1); }
  SECTION("for connections") { network.filter(n2, n1, 1s); }
  const Reachability reachability(network, {n1, n2});
  CHECK(reachability.reaches(n1, n1));
  CHECK_FALSE(reachability.reaches(n1, n2));
  CHECK_FALSE(reachability.reaches_quorum(n1, three));
  CHECK_FALSE(reachability.reaches_leaders(n1, {three}));
}

TEST_CASE("a path through two other nodes is too long") {
  Scheduler scheduler(1);
  Network network(scheduler, 1);
  network.partition({n4}, {n2, n3});
  network.cut(n1, n3);
  const Reachability chain(network, {n1, n2, n3, n4});  // n4, n1, n2, n3
  CHECK(chain.reaches(n4, n2));
  CHECK_FALSE(chain.reaches(n4, n3));
  CHECK(chain.reaches_quorum(n4, three));
  CHECK_FALSE(chain.reaches_leaders(n4, {three}));  // n3 may lead
  CHECK(chain.reaches_leaders(n1, {three}));
}

}  // namespace
}  // namespace ouro::sim::reachability_test
