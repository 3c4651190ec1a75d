#include "api/monitoring/documents/node_documents.hpp"

#include "api/monitoring/documents/documents_json.hpp"
#include "api/monitoring/documents/documents_wire.hpp"
#include "runtime/inbox.hpp"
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

class NodeDocuments::Answers : public Inbox<NodeDocument> {
 public:
  using Inbox::Inbox;
};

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

Task<void> NodeDocuments::ask_here(DocumentRequest request, std::string name,
                                   std::shared_ptr<Answers> answers) const {
  Result<std::string> text = co_await own(std::move(request));
  NodeDocument document{std::move(name), parts_.loop.clock().wall(), {}, {}, {}};
  if (text)
    document.text = std::move(*text);
  else
    document.error = text.error().message;
  answers->send(std::move(document));
}

Task<void> NodeDocuments::ask(cluster::Node node, DocumentRequest request, Instant deadline,
                              std::shared_ptr<Answers> answers) const {
  Message message = encode_document_request(request);
  Clock& clock = parts_.loop.clock();
  const Instant began = clock.now();
  const auto reply = co_await parts_.loop.peers().call(node.id, PeerLane::foreground,
                                                       std::move(message), deadline);
  NodeDocument document{std::move(node.name), 0, {}, {}, {}};
  if (reply) {
    document = decode_document(std::move(document.node), *reply);
    const auto answered = std::chrono::microseconds(document.as_of);
    document.clock_ahead =
        answered - std::chrono::microseconds(clock.wall()) + (clock.now() - began) / 2;
  } else {
    document.error = words(reply.error().code);
  }
  answers->send(std::move(document));
}

Task<std::vector<NodeDocument>> NodeDocuments::of_all(DocumentRequest request, std::string only,
                                                      Duration patience) const {
  const auto answers = std::make_shared<Answers>(parts_.loop.clock());
  const Instant deadline = parts_.loop.clock().now() + patience;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  std::vector<NodeDocument> documents;
  std::size_t awaited = 0;
  for (const cluster::Node& node : view->nodes()) {
    if (!only.empty() && node.name != only) continue;
    const bool here = node.id == parts_.self;
    const bool asked = here || parts_.loop.peers().reachable(node.id);
    const std::string_view yet = words(asked ? ErrorCode::timeout : ErrorCode::unreachable);
    documents.push_back({node.name, 0, {}, std::string(yet), {}});
    if (here)
      parts_.nursery.spawn(ask_here(request, node.name, answers));
    else if (asked)
      parts_.nursery.spawn(ask(node, request, deadline, answers));
    if (asked) ++awaited;
  }
  while (awaited > 0) {
    std::optional<NodeDocument> answer = co_await answers->next(deadline);
    if (!answer) break;
    --awaited;
    *std::ranges::find(documents, answer->node, &NodeDocument::node) = std::move(*answer);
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
