// What a node does while its cluster is below feature_level_base, and cannot serve. Pure.
#pragma once

#include "base/node_id.hpp"
#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"
#include "node/config.hpp"

#include <optional>
#include <set>
#include <string>

namespace ouro::node {

struct UpgradeSigns {
  const cluster::State& state;
  const UpgradeOptions& options;
  NodeId self{};
  bool is_current = false;          ///< A leader has just confirmed `state`.
  std::set<NodeId> reachable = {};  ///< Of the other members.
  std::set<NodeId> dead = {};       ///< By the failure detector.
};

struct UpgradeStep {
  std::optional<cluster::CommandBody> command{};  ///< To propose now.
  std::string reason;  ///< For the operator: why the node does not serve.
};

/// Raises the level once every member that is not lost has registered with this release. Members
/// of `options.without` are declared lost only when they are down and nothing else is missing,
/// because that cannot be undone.
[[nodiscard]] UpgradeStep next_upgrade_step(const UpgradeSigns& signs);

}  // namespace ouro::node
