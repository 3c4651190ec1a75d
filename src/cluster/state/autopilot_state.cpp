#include "cluster/state/autopilot_state.hpp"

#include "cluster/state/layouts.hpp"
#include "cluster/state/state.hpp"

#include <algorithm>
#include <array>

namespace ouro::cluster {

std::string_view name(AutoAction action) {
  constexpr std::array names{"join",   "out",    "restore", "rename", "replace", "take_back",
                             "retire", "remove", "double",  "abort",  "mark",    "unmark"};
  return names.at(static_cast<std::size_t>(action));
}

std::string_view name(OutReason reason) {
  constexpr std::array names{"down", "replaced", "retired"};
  return names.at(static_cast<std::size_t>(reason));
}

bool has_automatic_change(const State& state) {
  return state.change && state.change->began == state.autopilot.change;
}

bool is_out(const State& state, NodeId node) {
  const auto at = state.table.seats.find(node);
  return state.autopilot.out.contains(node) && at != state.table.seats.end() &&
         at->second.weight == 0;
}

bool has_shards(const State& state, NodeId node) {
  for (const auto& [bucket_name, strong] : state.strong)
    for (const ShardPlacement& shard : strong.shards)
      if (std::ranges::binary_search(shard.replicas, node)) return true;
  return false;
}

bool is_drained(const State& state, NodeId node) {
  return is_out(state, node) && running_action(state, node) == nullptr &&
         state.members.at(node).leftover.empty() && !has_shards(state, node);
}

std::optional<NodeId> successor_of(const State& state, NodeId node) {
  const auto out = state.autopilot.out.find(node);
  if (out == state.autopilot.out.end() || out->second.reason != OutReason::replaced)
    return std::nullopt;
  return member_named(state, out->second.name);
}

Rejoin rejoin_of(const State& state, NodeId removed) {
  const auto at = state.autopilot.rejoins.find(removed);
  return at != state.autopilot.rejoins.end() ? at->second : Rejoin::never;
}

bool relies_on_every_replica(const State& state, const BucketProperties& bucket) {
  return bucket.r == 1 &&
         std::ranges::any_of(actual_layout(bucket, state.table), [&](const RegionReplicas& part) {
           return votes(bucket.w, part.n) >= part.n;
         });
}

std::uint32_t owner_count(const State& state) {
  const auto owns = [](const auto& entry) { return entry.second.weight > 0; };
  return static_cast<std::uint32_t>(std::ranges::count_if(state.table.seats, owns));
}

}  // namespace ouro::cluster
