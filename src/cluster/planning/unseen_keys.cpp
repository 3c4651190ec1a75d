#include "cluster/planning/unseen_keys.hpp"

#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <tuple>

namespace ouro::cluster {
namespace {

/// Whether the node's region and weight allow it to store keys of the bucket.
bool may_store_keys(const State& state, const BucketProperties& properties, NodeId node) {
  if (!has_regions(state) || state.change) return true;
  const Seat& seated = *seat(state, node);
  if (seated.weight == 0) return false;
  if (seated.region == state.table.first && (properties.regions.empty() || properties.former != 0))
    return true;
  return std::ranges::count(properties.regions, seated.region, &RegionReplicas::region) > 0;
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
  for (const auto& [id, known] : state.members) {
    const Result<MemberStatus> now = status(state, id);
    const bool holds = now && *now != MemberStatus::staged && !known.lost;
    if (holds && !reachable(id) && may_store_keys(state, properties, id))
      names.push_back(known.name);
  }
  return names;
}

std::size_t unseen_from(const State& state, const std::string& name,
                        const BucketProperties& wanted) {
  const BucketProperties present = bucket(state, name);
  if (!same_place(present, wanted) && is_configured(state, name)) return 1;
  unsigned smallest = present.n;
  for (const RegionReplicas& part : present.regions) smallest = std::min(smallest, part.n);
  return votes(present.w, smallest);
}

}  // namespace ouro::cluster
