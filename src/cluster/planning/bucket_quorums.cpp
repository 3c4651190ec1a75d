#include "cluster/planning/bucket_quorums.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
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

/// Of the arc of a family that has the fewest replicas up.
struct WeakestArc {
  std::size_t replicas = 0;
  std::size_t up = StateLimits::n;
};

std::map<unsigned, WeakestArc> weakest_arcs(const State& state, const std::set<NodeId>& up) {
  const ArcLists lists(state);
  std::map<unsigned, WeakestArc> weakest;
  for (const unsigned family : lists.families()) {
    WeakestArc& found = weakest[family];
    for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
      const ListPair pair = lists.lists(arc, family);
      const auto count = static_cast<std::size_t>(
          std::ranges::count_if(pair.reads(), [&](NodeId node) { return up.contains(node); }));
      if (count <= found.up) found = {pair.reads().size(), count};
    }
  }
  return weakest;
}

}  // namespace

std::size_t owner_count(const Table& table) {
  return std::set<NodeId>(table.owners.begin(), table.owners.end()).size();
}

UnmetQuorums oversized_quorums(const State& state, std::size_t nodes, std::size_t before) {
  UnmetQuorums all;
  for_each_bucket(state, [&](const std::string& name, const BucketProperties& bucket) {
    for (const auto& [property, value] : quorum_properties)
      if (bucket.*value > nodes && bucket.*value <= before)
        add_unmet(all, {name, property, bucket.*value, nodes});
  });
  return all;
}

UnmetQuorums unreachable_quorums(const State& state, const std::function<bool(NodeId)>& is_up) {
  UnmetQuorums all;
  std::set<NodeId> up;
  for (const auto& [node, member] : state.members)
    if (!member.lost && is_up(node)) up.insert(node);
  if (up.size() == state.members.size()) return all;
  const std::map<unsigned, WeakestArc> weakest = weakest_arcs(state, up);
  const auto seats_up = static_cast<std::size_t>(std::ranges::count_if(
      state.table.seats, [&](const auto& seat) { return up.contains(seat.first); }));
  for_each_bucket(state, [&](const std::string& name, const BucketProperties& bucket) {
    const WeakestArc arc = weakest.at(bucket.family());
    if (bucket.n == state.defaults.n && arc.up < votes(0, arc.replicas)) return;
    for (const auto& [property, value] : quorum_properties) {
      const bool majority = bucket.*value == 0 && !property.starts_with('p');
      const std::size_t required = majority ? votes(0, arc.replicas) : bucket.*value;
      // Fallback nodes take writes, but cannot answer for keys that they do not have.
      const std::size_t available =
          property == "w" && bucket.sloppy ? std::max(seats_up, arc.up) : arc.up;
      if (required > available && required <= arc.replicas)
        return add_unmet(all, {name, property, required, available});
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
