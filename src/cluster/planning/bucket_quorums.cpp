#include "cluster/planning/bucket_quorums.hpp"

#include "base/quorum_counts.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>

namespace ouro::cluster {
namespace {

struct QuorumProperty {
  std::string_view name;
  unsigned BucketProperties::*value;
};
// In the order in which they can be lowered: pr and pw must not exceed r and w.
constexpr std::array<QuorumProperty, 4> quorum_properties{{{"pr", &BucketProperties::pr},
                                                           {"pw", &BucketProperties::pw},
                                                           {"r", &BucketProperties::r},
                                                           {"w", &BucketProperties::w}}};

template <class Visit>
void for_each_bucket(const State& state, Visit visit) {
  visit(std::string(), state.defaults);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped) visit(name, bucket.properties);
}

void add_unmet(UnmetQuorums& all, UnmetQuorum quorum) {
  if (++all.count <= UnmetQuorums::listed_max) all.listed.push_back(std::move(quorum));
}

/// Of the arc of a family that has the fewest replicas up in one of its counted lists.
struct WeakestList {
  std::size_t replicas = 0;
  std::size_t up = RegionLimits::all_replicas;
  std::size_t seats_up = 0;  ///< In the regions of the list.
};
/// By region; without one, over the whole list.
using WeakestLists = std::map<std::optional<RegionId>, WeakestList>;

std::map<unsigned, WeakestLists> weakest_lists(const State& state, const std::set<NodeId>& up) {
  const ArcLists lists(state);
  std::map<RegionId, std::size_t> seats_up;
  for (const auto& [node, seat] : state.table.seats)
    if (seat.weight > 0 && up.contains(node)) ++seats_up[seat.region];
  std::map<unsigned, WeakestLists> weakest;
  for (const unsigned family : lists.families()) {
    const auto note = [&](std::optional<RegionId> region, std::span<const NodeId> list,
                          std::size_t seats) {
      const auto count = static_cast<std::size_t>(
          std::ranges::count_if(list, [&](NodeId node) { return up.contains(node); }));
      WeakestList& found = weakest[family][region];
      if (count <= found.up) found = {list.size(), count, seats};
    };
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const ListPair pair = lists.lists(arc, family);
      std::size_t seats = 0;
      for (const std::span<const NodeId> part : by_region(state, pair.reads())) {
        const RegionId region = region_of(state, part.front());
        note(region, part, seats_up[region]);
        seats += std::min(seats_up[region], part.size());
      }
      note(std::nullopt, pair.reads(), seats);
    }
  }
  return weakest;
}

std::optional<QuorumShortfall> shortfall_in(const BucketProperties& bucket, const WeakestList& list,
                                            bool capped) {
  // Starting a node does not help a quorum that exceeds the list; oversized_quorums() reports it.
  const auto fitting = [&](Quorum quorum) {
    return capped || quorum <= list.replicas ? quorum : 1;
  };
  // Fallback nodes take writes, but cannot answer for keys that they do not have.
  return find_shortfall(
      {fitting(bucket.r), fitting(bucket.w), fitting(bucket.pr), fitting(bucket.pw), bucket.sloppy},
      {list.replicas, list.up, list.up, std::max(list.seats_up, list.up)});
}

/// How many nodes own arcs in each region. No key has more replicas there.
std::map<RegionId, unsigned> owner_counts(const Table& table) {
  const auto count = [](const std::vector<NodeId>& owners) {
    return static_cast<unsigned>(std::set<NodeId>(owners.begin(), owners.end()).size());
  };
  std::map<RegionId, unsigned> counts{{table.first, count(table.owners)}};
  for (const auto& [region, owners] : table.other_owners) counts.emplace(region, count(owners));
  return counts;
}

/// The largest quorum that a bucket's replicas can meet.
class QuorumCeiling {
 public:
  explicit QuorumCeiling(const Table& table) : first_(table.first), owners_(owner_counts(table)) {}

  unsigned of(const BucketProperties& bucket) const {
    Layout layout = effective_layout(bucket, first_);
    for (RegionReplicas& part : layout) {
      const auto owners = owners_.find(part.region);
      part.n = owners != owners_.end() ? std::min(part.n, owners->second) : 0;
    }
    return largest_list(layout, bucket.scope);
  }

 private:
  RegionId first_;
  std::map<RegionId, unsigned> owners_;
};

/// has_regions() once `table` is in force.
bool keeps_regions(const State& state, const Table& table) {
  std::set<RegionId> regions;
  for (const auto& [node, member] : state.members)
    if (table.seats.contains(node) || !state.table.seats.contains(node))
      regions.insert(region_of(state, node));
  return regions.size() > 1;
}

}  // namespace

UnmetQuorums oversized_quorums(const State& state, const Table& table, const Table* before) {
  UnmetQuorums all;
  all.capped = keeps_regions(state, table);
  const QuorumCeiling ceiling(table), former(before != nullptr ? *before : table);
  for_each_bucket(state, [&](const std::string& name, const BucketProperties& bucket) {
    for (const auto& [property, value] : quorum_properties)
      if (bucket.*value > 1 && bucket.*value > ceiling.of(bucket) &&
          (before == nullptr || bucket.*value <= former.of(bucket)))
        add_unmet(all, {name, property, bucket.*value, ceiling.of(bucket)});
  });
  return all;
}

UnmetQuorums unreachable_quorums(const State& state, const std::function<bool(NodeId)>& is_up) {
  UnmetQuorums all;
  std::set<NodeId> up;
  for (const auto& [node, member] : state.members)
    if (!member.lost && is_up(node)) up.insert(node);
  if (up.size() == state.members.size()) return all;
  const std::map<unsigned, WeakestLists> weakest = weakest_lists(state, up);
  for_each_bucket(state, [&](const std::string& name, const BucketProperties& bucket) {
    if (bucket.conflicts == Conflicts::strong && !bucket.regions.empty()) return;  // not in arcs
    const bool several = bucket.regions.size() > 1;
    const bool whole = several && bucket.scope == Scope::global;
    const bool needs_majority =
        several ? bucket.scope == Scope::local : bucket.n == state.defaults.n;
    for (const auto& [region, list] : weakest.at(bucket.family())) {
      if (whole == region.has_value()) continue;
      if (needs_majority && list.up < majority_of(list.replicas)) continue;
      if (const auto unmet = shortfall_in(bucket, list, has_regions(state)))
        return add_unmet(all, {name, unmet->property, unmet->required, unmet->available});
    }
  });
  return all;
}

std::string describe(const UnmetQuorum& quorum) {
  return (quorum.bucket.empty() ? "the bucket defaults have "
                                : "bucket " + quorum.bucket + " has ") +
         std::string(quorum.property) + "=" + std::to_string(quorum.required);
}

std::string lowering_command(const UnmetQuorum& quorum) {
  const std::string property(quorum.property);
  const std::string value = std::to_string(quorum.available);
  if (quorum.bucket.empty())
    return shell_command({"ouro", "api", "PUT", "/v1/buckets",
                          R"({"defaults":{")" + property + "\":" + value + "}}"});
  return shell_command(
      with_operands({"ouro", "bucket", "set"}, {quorum.bucket, property + "=" + value}));
}

}  // namespace ouro::cluster
