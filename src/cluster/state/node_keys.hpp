// Which nodes may use the TLS keys in State::node_keys.
//
// A key belongs to a machine, on which the autopilot can put several nodes of one name in turn: a
// member, its replacement while the volume is missing, and the member again.
#pragma once

#include "base/node_id.hpp"

#include <string_view>
#include <vector>

namespace ouro::cluster {

struct State;

/// Whether a new node called `name` may take over the TLS key that is recorded for `owner`.
bool may_inherit_key(const State& state, NodeId owner, std::string_view name);
/// The replaced members that have no key recorded, because it has passed to `owner`.
std::vector<NodeId> former_key_owners(const State& state, NodeId owner);

/// Whether `owner` is lost, or was removed and cannot return.
bool is_key_banned(const State& state, NodeId owner);
/// The other members that may connect with the key of `owner`: those that have or had its name.
/// Their own records may be outdated, because the key can be renewed while they are away.
std::vector<NodeId> other_key_users(const State& state, NodeId owner);
/// Whether `node` may record the key of `owner` as its own. Only the member that has the name
/// may, so that two running nodes do not take it from each other.
bool may_take_key(const State& state, NodeId node, NodeId owner);

}  // namespace ouro::cluster
