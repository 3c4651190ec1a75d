// Asks all members what they have durably seen of a set of dots (rule R14).
#pragma once

#include "cluster/state/state.hpp"
#include "kv/repair/agreement.hpp"
#include "runtime/task.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>

namespace ouro::kv {

using Agreements = std::map<NodeId, Agreement>;

/// For use on `loop`. Borrows its parts.
struct AgreementPoll {
  Loop& loop;
  PeerHandler& self;  ///< Responds for this node.
  NodeId node{};
  const Worker& worker;

  /// Fails if a member does not respond or keeps hints, or once `worker` is closing.
  Task<Result<Agreements>> run(std::shared_ptr<const cluster::State> state, AgreeOrder order) const;
};

/// Error unreachable, naming a member, unless `self` reaches all of them and none is lost.
Status check_all_members_up(const cluster::State& state, NodeId self, const Peers& peers);

/// The hash of what the owners have seen in the arc; nothing unless all report the same hash and
/// the same residual contexts.
std::optional<std::uint64_t> agreed_hash(ArcId arc, std::span<const NodeId> owners,
                                         const Agreements& answers);

}  // namespace ouro::kv
