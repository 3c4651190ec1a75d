// Who answers a peer's request on a data loop?
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "runtime/peers.hpp"

namespace ouro::node {

/// Hands requests on by their kind: to the store but for those that others take. Borrows both.
class Dispatcher final : public PeerHandler {
 public:
  Dispatcher(PeerHandler& store, const api::NodeDocuments& documents)
      : store_(store), documents_(documents) {}

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;

 private:
  PeerHandler& store_;
  const api::NodeDocuments& documents_;
};

}  // namespace ouro::node
