// Keeps the metadata log and the peer transports in agreement on the TLS keys of nodes.
#pragma once

#include "cluster/replicated_metadata.hpp"
#include "runtime/peers.hpp"
#include "runtime/world.hpp"

#include <string>

namespace ouro::node {

/// The owners of all keys in the metadata. Keys of removed and lost nodes are banned.
PeerKeys peer_keys_of(const cluster::State& state);

/// For use on the control loop only.
class PeerKeyRegistry {
 public:
  PeerKeyRegistry(World& world, cluster::ReplicatedMetadata& metadata, NodeId self)
      : world_(world), metadata_(metadata), self_(self) {}

  /// Passes the keys in the metadata to every loop, if they have changed.
  void distribute();

  /// Whether the metadata lacks this node's current key and no attempt to record it is under way.
  bool is_stale() const;
  Task<void> record_own_key();

  /// A stranger's request. If it is a join, it now names the key that the stranger used.
  Message with_key(Message request, const std::string& key) const;

 private:
  World& world_;
  cluster::ReplicatedMetadata& metadata_;
  const NodeId self_;
  PeerKeys distributed_;
  bool recording_ = false;
};

}  // namespace ouro::node
