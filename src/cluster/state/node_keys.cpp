#include "cluster/state/node_keys.hpp"

#include "base/feature.hpp"
#include "cluster/state/state.hpp"

namespace ouro::cluster {
namespace {

std::string_view original_name(const State& state, NodeId node) {
  if (const auto out = state.autopilot.out.find(node); out != state.autopilot.out.end())
    return out->second.name;
  if (const Member* const known = member(state, node)) return known->name;
  const auto removed = state.removed.find(node);
  return removed != state.removed.end() ? std::string_view(removed->second.name) : "";
}

}  // namespace

bool may_inherit_key(const State& state, NodeId owner, std::string_view name) {
  if (state.access.revocations.contains(state.node_keys.at(owner))) return false;
  const Member* const known = member(state, owner);
  if (known == nullptr) return rejoin_of(state, owner) != Rejoin::never;
  return state.autopilot.enabled && !known->lost && original_name(state, owner) == name;
}

std::vector<NodeId> former_key_owners(const State& state, NodeId owner) {
  std::vector<NodeId> nodes;
  for (const auto& [node, out] : state.autopilot.out)
    if (!state.node_keys.contains(node) && out.name == original_name(state, owner))
      nodes.push_back(node);
  return nodes;
}

bool is_key_banned(const State& state, NodeId owner) {
  const Member* const known = member(state, owner);
  return known != nullptr ? known->lost : !may_inherit_key(state, owner, {});
}

std::vector<NodeId> other_key_users(const State& state, NodeId owner) {
  std::vector<NodeId> nodes;
  if (is_key_banned(state, owner)) return nodes;
  for (const auto& [node, known] : state.members)
    if (node != owner && original_name(state, node) == original_name(state, owner))
      nodes.push_back(node);
  return nodes;
}

bool may_take_key(const State& state, NodeId node, NodeId owner) {
  // Members on release 0.7.0 reject that, and all must reach the same state.
  if (!supports(state.feature_level, Feature::identity_v9)) return false;
  const Member* const known = member(state, node);
  return known != nullptr && node != owner && known->name == original_name(state, owner) &&
         !known->lost && may_inherit_key(state, owner, known->name);
}

}  // namespace ouro::cluster
