#include "kv/model/targets.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <algorithm>

namespace ouro::kv::targets_test {
namespace {

struct Nodes : std::vector<NodeId> {
  using std::vector<NodeId>::vector;
  friend bool operator==(const NodeList& found, const Nodes& wanted) {
    return std::ranges::equal(found, wanted);
  }
};

Reachable all_but(Nodes away) {
  return [away](NodeId node) { return std::find(away.begin(), away.end(), node) == away.end(); };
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
