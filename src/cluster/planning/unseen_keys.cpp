#include "cluster/planning/unseen_keys.hpp"

#include "cluster/state/holder_sets.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/state_view.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace ouro::cluster {
namespace {

/// Whether the node's region and weight allow it to store keys of the bucket.
bool may_store_keys(const State& state, const BucketProperties& properties, NodeId node) {
  if (!has_regions(state) || state.change) return true;
  const Seat& seated = *seat(state, node);
  if (seated.weight == 0) return false;
  const auto stores = [&](const BucketProperties& bucket) {
    const Layout layout = effective_layout(bucket, state.table.first);
    return std::ranges::count(layout, seated.region, &RegionReplicas::region) > 0;
  };
  return stores(properties) || (properties.former != 0 && stores(state.defaults));
}

bool is_holder(const State& state, const BucketProperties& properties, NodeId node) {
  const Member& known = state.members.at(node);
  if (known.lost) return false;
  if (!known.leftover.empty()) return true;
  const Result<MemberStatus> now = status(state, node);
  return now && *now != MemberStatus::staged && may_store_keys(state, properties, node);
}

}  // namespace

bool is_configured(const State& state, const std::string& name) {
  const auto at = state.buckets.find(name);
  return at != state.buckets.end() && !at->second.dropped;
}

bool depends_on_keys(const BucketProperties& before, const BucketProperties& after) {
  const auto quorums = [](const BucketProperties& of) {
    return std::tuple(of.n, of.r, of.w, of.pr, of.pw);
  };
  return !same_place(before, after) || quorums(before) != quorums(after);
}

std::vector<std::string> unreachable_holders(const State& state, const std::string& name,
                                             const std::function<bool(NodeId)>& reachable) {
  const BucketProperties properties = bucket(state, name);
  std::vector<std::string> names;
  for (const auto& [id, known] : state.members)
    if (!reachable(id) && is_holder(state, properties, id)) names.push_back(known.name);
  return names;
}

std::size_t unseen_from(const State& state, const std::string& name, const BucketProperties& wanted,
                        const std::vector<std::string>& silent) {
  const BucketProperties present = bucket(state, name);
  const bool moves = !same_place(present, wanted) || wanted.conflicts == Conflicts::strong;
  if (moves && is_configured(state, name)) return 1;
  unsigned smallest = present.n;
  for (const RegionReplicas& part : present.regions) smallest = std::min(smallest, part.n);
  const std::size_t enough = votes(present.w, smallest);
  if (silent.empty()) return enough;
  std::set<NodeId> counted;
  for (const std::string& silent_name : silent)
    if (const auto node = member_named(state, silent_name)) counted.insert(*node);
  const std::size_t named = counted.size();
  if (moves) {
    const std::set<RegionId> away = unreachable_regions(state, [&](NodeId node) {
      return counted.contains(node) || !is_holder(state, present, node);
    });
    std::erase_if(counted, [&](NodeId node) { return away.contains(region_of(state, node)); });
  }
  const View view = placement_view(state);
  std::size_t together = most_in_one_arc(view, present.family(), counted);
  if (present.former != 0)
    together = std::max(together, most_in_one_arc(view, state.defaults.family(), counted));
  return enough + named - together;
}

}  // namespace ouro::cluster
