#include "cluster/planning/likely_copies.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace ouro::cluster {

// Where each arrival is likely to read an arc from: the nearest node that seems alive. Once it has
// crossed into a region, the other arrivals there read it from the first. That is a different node
// from arc to arc, and each has its own limit on the link.
std::vector<ReplicaCopy> likely_copies(const State& state, const Table& after, const ListPair& pair,
                                       const std::set<NodeId>& silent) {
  std::vector<NodeId> arrivals = pair.new_list;
  std::erase_if(arrivals, [&](NodeId node) { return std::ranges::count(pair.old_list, node) > 0; });
  std::vector<ReplicaCopy> copies;
  std::map<RegionId, NodeId> entered;
  for (const NodeId to : arrivals) {
    const Seat& target = after.seats.at(to);
    const auto rank = [&](NodeId node) {
      const Seat& source = state.table.seats.at(node);
      return std::tuple(state.members.at(node).lost || silent.contains(node),
                        source.region != target.region, source.zone != target.zone);
    };
    const NodeId from = *std::ranges::min_element(pair.old_list, {}, rank);
    if (region_of(state, from) == target.region) {
      copies.push_back({from, to, false});
    } else if (!state.members.at(from).lost) {
      const auto [first, is_new] = entered.try_emplace(target.region, to);
      copies.push_back({is_new ? from : first->second, to, is_new});
    }
  }
  return copies;
}

bool is_measured(const State& state, const ListPair& pair, const PlanKnowledge& knowledge) {
  const auto reported = [&](NodeId node) { return !knowledge.unmeasured.contains(node); };
  const auto lost = [&](NodeId node) { return state.members.at(node).lost; };
  return std::ranges::any_of(pair.old_list, reported) || std::ranges::all_of(pair.old_list, lost);
}

}  // namespace ouro::cluster
