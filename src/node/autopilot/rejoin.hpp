// Turns the directory of a removed member into that of a new node (P7).
//
// The node writes the file `rejoin` and restarts. That start moves the databases to removed/ID/,
// renames the file to `rejoined`, and joins through the members that it lists.
#pragma once

#include "base/file_system.hpp"
#include "cluster/state/autopilot_state.hpp"
#include "node/config.hpp"
#include "node/storage.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <string>
#include <vector>

namespace ouro::node {

struct RejoinRequest {
  NodeId removed{};
  cluster::Rejoin mode = cluster::Rejoin::never;
  std::vector<PeerAddress> members{};
};

/// Stores the request. Returns the error with which the node must stop.
Error request_rejoin(FileSystem& files, const std::string& directory, const RejoinRequest& request);
/// Whether a node that stopped with this error must be started again at once.
bool needs_restart(const Error& error);

/// For a directory that may not run because of `refusal`. Asks the members whether it may join
/// again, and returns request_rejoin() if so, and otherwise `refusal`.
Task<Error> reconsider_refusal(World& world, const Storage& storage, const NodeConfig& config,
                               Error refusal);

/// Before the databases are opened: carries out a stored request. Until the node has joined, it
/// makes `config` that of a node which can only join. A crash may interrupt it anywhere.
Status prepare_rejoin(FileSystem& files, NodeConfig& config);

/// Whether finish_rejoin() is still to be called.
bool is_rejoining(FileSystem& files, const std::string& directory);
/// Deletes the databases in removed/, except those that an operator's `admit` keeps. Blocks.
Status finish_rejoin(FileSystem& files, const std::string& directory);

}  // namespace ouro::node
