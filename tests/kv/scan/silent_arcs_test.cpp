#include "kv/scan/silent_arcs.hpp"

#include "tests/support/catch.hpp"

namespace ouro::kv::silent_arcs_test {
namespace {

constexpr NodeId n1{1}, n2{2}, n3{3};

/// Two replicas: n3 has one in the arcs 7 to 14.
cluster::View sixteen_arcs() {
  const std::vector<ring::Member> members{{n1, "", 1}, {n2, "", 1}, {n3, "", 1}};
  std::vector<NodeId> owners;
  for (int i = 0; i < 8; ++i) owners.push_back(i % 2 == 0 ? n1 : n2);
  for (int i = 0; i < 8; ++i) owners.push_back(i % 2 == 0 ? n3 : n1);
  cluster::ViewParts parts{1, 0, ring::Ring(7, owners, members), {}, {}};
  for (const NodeId id : {n1, n2})
    parts.nodes.push_back({id, "n" + std::to_string(to_integer(id)), "h", 1, 2, "", 1});
  parts.defaults.n = 2;
  return cluster::View(std::move(parts));
}

TEST_CASE("a list that cannot be read names the arcs, and who is silent") {
  const cluster::View view = sixteen_arcs();
  const auto both = [&](ring::Arc arc) {
    return scan_quorums(view, view.replicas(arc, 2).reads, view.defaults(), {}, n3);
  };
  CHECK(silent_arcs(view, both, [](NodeId node) { return node != n3; }) ==
        "too few replicas responded for 8 of 16 arcs (7, 8, 9, 10, 11, 12, 13 and 14), so keys may "
        "be "
        "missing: node 3 did not respond");
  CHECK(silent_arcs(view, both, [](NodeId) { return false; }) ==
        "too few replicas responded for 16 of 16 arcs (0, 1, 2, 3, 4, 5, 6, 7 and 8 more), so keys "
        "may "
        "be missing: n1, n2 and node 3 did not respond");
}

}  // namespace
}  // namespace ouro::kv::silent_arcs_test
