// What peers' reports prove about a node that has an identity. Pure functions.
#pragma once

#include "cluster/state/identity.hpp"
#include "node/bootstrap/probe.hpp"

#include <optional>
#include <vector>

namespace ouro::node {

/// Why a node must stop.
struct StopReason {
  Error error;
  bool permanent = false;  ///< The directory must never run again.
  bool removed = false;    ///< The node was removed from its cluster.
  cluster::Rejoin rejoin = cluster::Rejoin::never;
  std::vector<PeerAddress> members{};  ///< Through which it can rejoin.
};

/// Whether the peer is a member of the same founding as this node. A peer that lists this directory
/// is one even if only one of the two has learned the founding id yet.
bool shares_history(const cluster::Identity& own, const PeerReport& report);

/// The reason to stop that `reports` give, if any: the node was removed or declared lost, another
/// process runs under its id, or a later run than this directory knows was registered. Of two
/// processes the one that is still checking stops, else the one that became active later.
std::optional<StopReason> find_stop_reason(const cluster::Identity& own,
                                           const NodeDescription& self,
                                           const std::vector<PeerReport>& reports);

/// The same for the sender of a probe: the process that moved knows the old address, but the
/// process at the old address may know nothing of the new one.
std::optional<StopReason> find_stop_reason(const NodeDescription& self,
                                           const NodeDescription& sender);

/// Whether the report, which gives no reason to stop, lets this run allocate dots before it is
/// registered. It must come from another member of the same region whose metadata is durable and
/// lists this directory: closing needs every member, so that member would know of a closed boot.
bool vouches_for_boot(const cluster::Identity& own, const cluster::State& state,
                      const PeerReport& report);

}  // namespace ouro::node
