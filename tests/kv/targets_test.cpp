#include "kv/model/targets.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::kv::targets_test {
namespace {

using namespace std::chrono_literals;
struct Nodes : std::vector<NodeId> {
  using std::vector<NodeId>::vector;
  friend bool operator==(const NodeList& found, const Nodes& wanted) {
    return std::ranges::equal(found, wanted);
  }
};

Reachable all_but(Nodes away) {
  return [away](NodeId node) { return std::find(away.begin(), away.end(), node) == away.end(); };
}

TEST_CASE("a read asks itself first, then who is there, then the others") {
  const Nodes list{n0, n1, n2, n3};
  const Expected same = [](NodeId) { return Duration(); };
  CHECK(order_for_read(list, n2, all_but({n0}), same) == Nodes{n2, n1, n3, n0});
  CHECK(order_for_read(list, NodeId{99}, all_but({n1, n2}), same) == Nodes{n0, n3, n1, n2});
  CHECK(order_for_read(list, n2, all_but({n2}), same) == Nodes{n2, n0, n1, n3});
}

TEST_CASE("a read asks slow replicas last, and small differences do not count") {
  const Nodes list{n0, n1, n2};
  const auto times = [](Duration of_n0, Duration of_n1) -> Expected {
    return [=](NodeId node) { return node == n0 ? of_n0 : node == n1 ? of_n1 : Duration(); };
  };
  CHECK(order_for_read(list, n3, all_but({}), times(50ms, 0ms)) == Nodes{n1, n2, n0});
  CHECK(order_for_read(list, n3, all_but({}), times(700us, 100us)) == list);
  CHECK(order_for_read(list, n3, all_but({n1}), times(9s, 0ms)) == Nodes{n2, n0, n1});
}

TEST_CASE("a read asks who is behind after the others, unless they are slow") {
  const Nodes list{n0, n1, n2};
  const auto others_take = [](Duration time) -> Expected {
    return [=](NodeId node) { return node == n0 ? Duration() : time; };
  };
  const Behind behind = [](NodeId node) { return node == n0; };
  CHECK(order_for_read(list, n3, all_but({}), others_take(300us), behind) == Nodes{n1, n2, n0});
  CHECK(order_for_read(list, n3, all_but({}), others_take(5ms), behind) == Nodes{n1, n2, n0});
  CHECK(order_for_read(list, n3, all_but({}), others_take(80ms), behind) == list);
  CHECK(order_for_read(list, n0, all_but({}), others_take(300us), behind) == list);
}

TEST_CASE("a read asks itself last where its own disk is slow, and first among equals") {
  const Nodes list{n0, n1, n2};
  const auto own_disk = [](Duration time) -> Expected {
    return [=](NodeId node) { return node == n1 ? time : Duration(); };
  };
  CHECK(order_for_read(list, n1, all_but({}), own_disk(300us)) == Nodes{n1, n0, n2});
  CHECK(order_for_read(list, n1, all_but({}), own_disk(50ms)) == Nodes{n0, n2, n1});
  CHECK(order_for_read(list, n1, all_but({n2}), own_disk(50ms)) == Nodes{n0, n1, n2});
}

TEST_CASE("a write is coordinated by the first reachable primary") {
  const Nodes list{n0, n1, n2};
  CHECK(write_coordinators(list, n1, all_but({})) == Nodes{n0, n1, n2});
  CHECK(write_coordinators(list, n1, all_but({n0, n1})) == Nodes{n1, n2});
}

TEST_CASE("where no primary is reachable a fallback must coordinate") {
  CHECK(write_coordinators(Nodes{n0, n1}, n3, all_but({n0, n1})).empty());
}

}  // namespace
}  // namespace ouro::kv::targets_test
