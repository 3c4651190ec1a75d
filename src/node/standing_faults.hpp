// Faults of a node's configuration and credentials, which show when they are compared with the
// cluster's metadata.
#pragma once

#include "cluster/state/state.hpp"
#include "engine/partitioned_tables.hpp"
#include "node/config.hpp"
#include "node/self_check.hpp"
#include "security/settings.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::security {
class AccessControl;
}

namespace ouro::node {

class Control;
class LoopServices;
struct Storage;

struct SetupSigns {
  const cluster::State& state;
  NodeId self{};
  const NodeConfig& config;
  const security::AccessSettings& access;  ///< As reloaded last.
  std::string peer_key{};                  ///< Its fingerprint; empty without TLS.
  bool turns_away_members = false;         ///< A member of some cluster was rejected lately.
  std::vector<NodeId> voters{};            ///< Of the metadata group, including outgoing ones.
};

/// Pure.
std::vector<Condition> setup_conditions(const SetupSigns& signs);

/// The fault `memory_low`, if a database with a budget of `memory_bytes` cannot cache what its
/// lookups need. Pure.
std::optional<Condition> memory_condition(const engine::IndexMemory& indexes,
                                          std::size_t memory_bytes);

/// Adds the faults of the process and of the data loops. For the control loop.
std::vector<Condition> standing_conditions(const Control& control, const NodeConfig& config,
                                           const Storage& storage,
                                           const security::AccessControl& access,
                                           const std::vector<std::unique_ptr<LoopServices>>& loops);

}  // namespace ouro::node
