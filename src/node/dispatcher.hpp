// Who answers a peer's request on a data loop?
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "kv/storage/rebuild_gate.hpp"
#include "runtime/peers.hpp"

namespace ouro::node {

/// Hands requests on by their kind: to the store but for those that others take. Borrows them.
class Dispatcher final : public PeerHandler {
 public:
  Dispatcher(PeerHandler& store, const api::NodeDocuments& documents, PeerHandler& refill,
             const kv::RebuildGate& rebuilding, PeerHandler& shards)
      : store_(store),
        documents_(documents),
        refill_(refill),
        rebuilding_(rebuilding),
        shards_(shards) {}

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;

 private:
  PeerHandler& store_;
  const api::NodeDocuments& documents_;
  PeerHandler& refill_;
  const kv::RebuildGate& rebuilding_;
  PeerHandler& shards_;
};

}  // namespace ouro::node
