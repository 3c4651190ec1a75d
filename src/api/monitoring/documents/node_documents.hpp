// The means by which any node answers for all: documents that every node writes about itself.
//
//   documents.provide("hints", [this](DocumentRequest request) { return status(request); });
//
// makes GET /v1/hints: each node's own status, put together by the node that was asked, which waits
// half a second for the others at most and says which of them are missing.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "runtime/message.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// Gives a loop's part of a document: a JSON object; those of all loops that have a provider of the
/// name are summed (documents_json.hpp). What belongs to the whole node is provided on one loop
/// only. May be called on any thread; the task runs on the loop that it was registered for.
using DocumentProvider = std::function<Task<std::string>(DocumentRequest)>;

/// Of one event loop, for use on that loop. Borrows its parts.
class NodeDocuments {
 public:
  static constexpr Duration peer_time = std::chrono::milliseconds(500);
  /// A reload may run a key command for 10 s, and wait for the metadata leader.
  static constexpr Duration reload_time = std::chrono::seconds(20);

  struct Parts {
    Loop& loop;
    const cluster::Metadata& metadata;
    NodeId self{};
    Nursery& nursery;
  };
  explicit NodeDocuments(Parts parts) : parts_(parts), loops_{this} {}

  /// Before any loop is asked; names are those of the routes, without "/v1/".
  void provide(std::string name, DocumentProvider provider);
  /// Once there are all: of the loops of the node, this one included.
  void connect(std::vector<const NodeDocuments*> loops) { loops_ = std::move(loops); }

  /// Whether the node has such a document.
  bool has(std::string_view name) const;

  /// What this node says. Error not_found: it has no document of that name.
  Task<Result<std::string>> own(DocumentRequest request) const;

  /// What all members say, in the order of the view; complete after `patience`, with those that did
  /// not respond marked. `only`: ask this node alone.
  Task<std::vector<NodeDocument>> of_all(DocumentRequest request, std::string only = {},
                                         Duration patience = peer_time) const;

  static bool takes(std::uint16_t kind);
  /// To a peer's request for which takes() is true.
  Task<Message> answer(Message request) const;

 private:
  const DocumentProvider* find(std::string_view name) const;
  Task<std::string> part(const DocumentProvider& provider, DocumentRequest request) const;
  Task<Result<NodeDocument>> ask(cluster::Node node, DocumentRequest request,
                                 Instant deadline) const;

  Parts parts_;
  std::map<std::string, DocumentProvider, std::less<>> providers_;
  std::vector<const NodeDocuments*> loops_;
};

}  // namespace ouro::api
