#include "api/monitoring/documents/node_documents.hpp"

#include "api/monitoring/documents/documents_json.hpp"
#include "api/monitoring/documents/documents_wire.hpp"
#include "cluster/fan_out.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

std::string_view words(ErrorCode code) {
  switch (code) {
    case ErrorCode::timeout:
      return "no response in time";
    case ErrorCode::busy:
      return "busy";
    default:
      return "unreachable";
  }
}

}  // namespace

void NodeDocuments::provide(std::string name, DocumentProvider provider) {
  providers_.insert_or_assign(std::move(name), std::move(provider));
}

const DocumentProvider* NodeDocuments::find(std::string_view name) const {
  const auto found = providers_.find(name);
  return found == providers_.end() ? nullptr : &found->second;
}

bool NodeDocuments::has(std::string_view name) const {
  return std::ranges::any_of(loops_, [name](const auto* loop) { return loop->find(name); });
}

Task<std::string> NodeDocuments::part(const DocumentProvider& provider,
                                      DocumentRequest request) const {
  return on_executor(parts_.loop.executor(), provider(std::move(request)));
}

Task<Result<std::string>> NodeDocuments::own(DocumentRequest request) const {
  std::vector<std::string> parts;
  for (const NodeDocuments* loop : loops_) {
    const DocumentProvider* const provider = loop->find(request.name);
    if (provider == nullptr) continue;
    Task<std::string> asked = loop->part(*provider, request);
    parts.push_back(co_await std::move(asked));
  }
  if (parts.empty())
    co_return Error{ErrorCode::not_found, "it has no document \"" + request.name + "\""};
  if (parts.size() == 1) co_return std::move(parts.front());
  co_return sum_documents(parts);
}

Task<Result<NodeDocument>> NodeDocuments::ask(cluster::Node node, DocumentRequest request,
                                              Instant deadline) const {
  Clock& clock = parts_.loop.clock();
  if (node.id == parts_.self) {
    Result<std::string> text = co_await own(std::move(request));
    if (!text) co_return NodeDocument{node.name, clock.wall(), {}, text.error().message, {}};
    co_return NodeDocument{node.name, clock.wall(), std::move(*text), {}, {}};
  }
  if (!parts_.loop.peers().reachable(node.id)) co_return Error{ErrorCode::unreachable, {}};
  Message message = encode_document_request(request);
  const Instant began = clock.now();
  const auto reply = co_await parts_.loop.peers().call(node.id, PeerLane::foreground,
                                                       std::move(message), deadline);
  if (!reply) co_return reply.error();
  NodeDocument document = decode_document(std::move(node.name), *reply);
  const auto answered = std::chrono::microseconds(document.as_of);
  document.clock_ahead =
      answered - std::chrono::microseconds(clock.wall()) + (clock.now() - began) / 2;
  co_return document;
}

Task<std::vector<NodeDocument>> NodeDocuments::of_all(DocumentRequest request, std::string only,
                                                      Duration patience) const {
  const Instant deadline = parts_.loop.clock().now() + patience;
  cluster::FanOut<NodeDocument> fan_out(parts_.loop, parts_.nursery, parts_.self, deadline);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::vector<NodeDocument> documents;
  for (const cluster::Node& node : view->nodes()) {
    if (!only.empty() && node.name != only) continue;
    documents.push_back({node.name, 0, {}, {}, {}});
    fan_out.start(node.id, ask(node, request, deadline));
  }
  auto responses = co_await fan_out.collect();
  for (auto& [node, place, document] : responses) {
    if (document)
      documents[place] = std::move(*document);
    else
      documents[place].error = words(document.error().code);
  }
  co_return documents;
}

bool NodeDocuments::takes(std::uint16_t kind) {
  return kind >= document_kind_min && kind <= document_kind_max;
}

Task<Message> NodeDocuments::answer(Message message) const {
  Result<DocumentRequest> request = decode_document_request(message);
  if (!request) co_return encode_document(request.error(), parts_.loop.clock().wall());
  const Result<std::string> text = co_await own(std::move(*request));
  co_return encode_document(text, parts_.loop.clock().wall());
}

}  // namespace ouro::api
