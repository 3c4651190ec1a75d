#include "tests/node/request_scope.hpp"

#include "api/data/kv_terms.hpp"
#include "base/check.hpp"
#include "tests/node/sim_cluster.hpp"

#include <array>
#include <utility>
#include <vector>

namespace ouro::node {

RequestScope draw_scope(const SimCluster& cluster, NodeId at, Random& random) {
  using enum cluster::Scope;
  if (!cluster.has_regions()) return {};
  constexpr std::array scopes{local, local, local, global, each};
  return {scopes.at(random.below(scopes.size())), cluster.region_of(at)};
}

RequestQuorums parse_quorums(SimCluster& cluster, NodeId at, const std::string& bucket, bool strict,
                             const RequestScope& scope) {
  std::vector<std::pair<std::string, std::string>> query;
  if (strict) query.emplace_back("consistency", "strict");
  if (scope.scope) query.emplace_back("scope", name(*scope.scope));
  const api::Checked<api::KvTerms> terms =
      api::read_terms(query, *cluster.node(at).metadata().view(), bucket, cluster.id_of(at));
  check(terms.has_value() && terms->scope == scope.scope);
  return {terms->r, terms->w, terms->pr, terms->pw, strict};
}

}  // namespace ouro::node
