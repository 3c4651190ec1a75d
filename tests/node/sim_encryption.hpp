// Encryption at rest for the simulator's random runs. All of it follows from the seed.
//
// Every node holds the same three master keys, so that disks can be copied between machines. Each
// load of the keys draws which one is active, or none.
#pragma once

#include "base/file_system.hpp"
#include "node/node.hpp"
#include "runtime/world.hpp"
#include "sim/scheduler.hpp"

#include <cstdint>
#include <memory>

namespace ouro::node {

/// Whether the nodes of this run have master keys: true for two seeds in three.
bool seed_encrypts(std::uint64_t seed);

/// `scheduler` must outlive the result.
MasterKeyLoader random_master_keys(std::uint64_t seed, NodeId machine, sim::Scheduler& scheduler);

/// The disk of a stopped node as a tool with all keys sees it.
std::unique_ptr<FileSystem> unlocked_files(World& world);

/// Once `node` is ready, waits a few seconds and asks all nodes to rotate their keys. On `loop`,
/// which is the node's first.
Task<void> rotate_keys_later(Node& node, Loop& loop);

}  // namespace ouro::node
