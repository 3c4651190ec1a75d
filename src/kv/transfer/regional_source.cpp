#include "kv/transfer/regional_source.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

namespace ouro::kv {

std::optional<RegionalSource> regional_source(const cluster::State& state,
                                              const cluster::ArcLists& lists,
                                              const cluster::LivenessView& liveness, NodeId self,
                                              ArcId arc) {
  if (!state.change || !has_regions(state)) return std::nullopt;
  const cluster::RegionId region = region_of(state, self);
  const auto is_unusable = [&](NodeId node) {
    const cluster::Member* const known = member(state, node);
    const cluster::MemberLiveness* const seen = liveness.find(node);
    return known == nullptr || known->lost || region_of(state, node) != region ||
           (seen != nullptr && seen->state == cluster::swim::State::dead);
  };
  std::vector<NodeId> receivers = lists.receivers(arc.arc, arc.n);
  std::erase_if(receivers, is_unusable);
  if (!std::ranges::binary_search(receivers, self) ||
      !std::ranges::all_of(lists.lists(arc.arc, arc.n).old_list, is_unusable))
    return std::nullopt;

  const auto& covered = state.change->arcs.at(arc.arc).covered;
  // The hash spreads the streams over the region's nodes.
  const auto rank = [&](NodeId node) {
    std::string bytes;
    put_fixed(bytes, arc.arc);
    put_fixed(bytes, to_integer(node));
    return std::tuple(!covered.contains(node), hash64(bytes), node);
  };
  const NodeId first = std::ranges::min(receivers, {}, rank);
  if (first == self) return std::nullopt;
  return RegionalSource{first, covered.contains(first)};
}

}  // namespace ouro::kv
