// Routes the requests of peers on a data loop.
#pragma once

#include "api/monitoring/documents/node_documents.hpp"
#include "kv/maintenance/former_replicas.hpp"
#include "kv/many_keys.hpp"
#include "kv/repair/repair_collaborators.hpp"
#include "kv/replica/fence.hpp"
#include "kv/store.hpp"
#include "kv/transfer/transfer_homes.hpp"
#include "kv/wire/rpc.hpp"
#include "runtime/peers.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace ouro::node {

/// One table from a message kind to its handler. A kind without a handler is refused, and a kind
/// that two handlers claim fails a check at startup. Borrows its parts.
class Dispatcher final : public PeerHandler {
 public:
  struct Parts {
    kv::RepairCollaborators with;
    kv::Store& store;
    kv::ManyKeys& many;
    kv::TransferHomes& transfers;
    PeerHandler& refill;
    const api::NodeDocuments& documents;
    PeerHandler& shards;
    const kv::Fence& fence;
    kv::FormerReplicas& former;
  };
  explicit Dispatcher(Parts parts);

  Task<Message> answer(NodeId from, Message request, Instant deadline) override;
  bool try_start(NodeId from, Message& request, Instant deadline, Respond& respond) override;
  bool parks(const Message& request) const override;

 private:
  using Handler = std::function<Task<Message>(NodeId, Message, Instant)>;
  /// Kinds of requests on a data loop are below this.
  static constexpr std::size_t kind_limit = 256;

  struct Caller {
    NodeId node;
    Instant deadline;
  };

  void add(bool (*claims)(std::uint16_t kind), Handler handler);
  /// `handler(Request, Caller)` returns the task of the response.
  template <class Request, class Serve>
  void on(Serve handler, bool (*claims)(std::uint16_t kind) = kv::is_kind_of<Request>);
  void add_reads();
  void add_repairs();
  Task<Message> answer_in_turn(const Handler& handler, Caller caller, Message request);
  Task<Message> answer_agree(NodeId from, Message request, Instant deadline);
  Task<Message> answer_transfer(NodeId from, Message request, Instant deadline);

  Parts parts_;
  std::vector<Handler> handlers_;                 // the first one refuses
  std::array<std::uint8_t, kind_limit> index_{};  // into handlers_, by kind
};

}  // namespace ouro::node
