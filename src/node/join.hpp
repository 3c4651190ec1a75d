// How a node introduces itself to its cluster.
#pragma once

#include "base/result.hpp"
#include "cluster/cluster_wire.hpp"
#include "cluster/state/identity.hpp"
#include "node/config.hpp"
#include "node/storage.hpp"
#include "runtime/task.hpp"
#include "runtime/world.hpp"

#include <vector>

namespace ouro::node {

/// Makes `config` that of a node which can only join. The other founders become its seeds.
void stop_founding(NodeConfig& config);

/// What an empty directory would found by default does not count for one that joined a cluster.
Status settle_founding(NodeConfig& config, const Storage& storage);

/// What must be right before anything is begun, so that the user hears of it at once.
Status check_config(const NodeConfig& config, const Storage& storage);

/// Begins a run of a directory that has an identity: makes a new boot number durable. Errors of
/// cluster/state/identity.hpp.
Result<cluster::Identity> resume_identity(World& world, Storage& storage, const NodeConfig& config);

/// Asks `members`, one after the other, to admit a new node. Errors: the first permanent refusal,
/// else the last failure.
Task<Result<cluster::Welcome>> join_through(Loop& loop, std::vector<Seed> members,
                                            const NodeConfig& config, cluster::Identity identity,
                                            std::uint64_t run);

/// Registers a run of a node that has no metadata yet, through any of `members`, whose addresses
/// the loop's peers know. Errors as for join_through().
Task<Status> register_through(Loop& loop, std::vector<PeerAddress> members,
                              const NodeConfig& config, cluster::Identity identity,
                              std::uint64_t run);

/// Whether the cluster, asked to let a node in or to register its run, said no for good: repeating
/// the question will not help.
bool is_refusal(ErrorCode code);

/// How this node describes itself to the cluster.
cluster::Registration registration_of(const NodeConfig& config, const cluster::Identity& identity,
                                      std::uint64_t run);

/// What the node says in its Hello. The founding id, once there is one, stands for the cluster, so
/// that nodes of two foundings cannot connect.
PeerIdentity peer_identity_of(const cluster::Identity& identity);

/// Appends the addresses of the other founders that the configuration names.
void add_founder_addresses(std::vector<Seed>& addresses, const NodeConfig& config);

}  // namespace ouro::node
