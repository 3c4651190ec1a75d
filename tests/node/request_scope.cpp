#include "tests/node/request_scope.hpp"

#include "kv/model/placed.hpp"
#include "tests/node/sim_cluster.hpp"

#include <array>

namespace ouro::node {

RequestScope draw_scope(const SimCluster& cluster, NodeId at, Random& random) {
  using enum cluster::Scope;
  if (!cluster.has_regions()) return {};
  constexpr std::array scopes{local, local, local, global, each};
  return {scopes.at(random.below(scopes.size())), cluster.region_of(at)};
}

unsigned strict_quorum(SimCluster& cluster, NodeId at, const kv::KeyName& name,
                       const RequestScope& scope) {
  if (scope.scope) return kv::majority_of_each;
  const kv::Placed placed = kv::place(cluster.node(at).metadata().view(), name);
  return static_cast<unsigned>(placed.replicas.reads.size() / 2 + 1);
}

}  // namespace ouro::node
