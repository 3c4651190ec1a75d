#include "api/admin/region_status.hpp"

#include "api/http/region_names.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {

std::vector<RegionStatus> region_statuses(const cluster::State& state,
                                          const std::vector<NodeId>& voters,
                                          const Reachable& is_up) {
  std::vector<RegionStatus> all;
  for (const cluster::RegionId id : regions_from(state, state.table.first)) {
    RegionStatus region{id, std::string(cluster::region_name(state, id)), id == state.table.first};
    for (const auto& [node, member] : state.members) {
      if (member.lost || cluster::region_of(state, node) != id) continue;
      ++region.nodes;
      if (is_up(node)) ++region.up;
      if (std::ranges::find(voters, node) != voters.end()) ++region.votes;
    }
    region.majority = 2 * region.votes > voters.size();
    all.push_back(std::move(region));
  }
  return all;
}

Json region_entry(const RegionStatus& region) {
  return {{"name", region.name},       {"first", region.first}, {"nodes", region.nodes},
          {"up", region.up},           {"votes", region.votes}, {"majority", region.majority},
          {"reachable", region.up > 0}};
}

}  // namespace ouro::api
