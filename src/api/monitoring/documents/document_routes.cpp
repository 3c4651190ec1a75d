// GET /v1/hints, /v1/history and the like: what all nodes say of themselves.
#include "api/http/routes.hpp"
#include "api/monitoring/documents/documents_json.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "api/monitoring/vitals/observatory.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::api {
namespace {

/// "/v1/hints?node=n1" -> "hints"
std::string document_name(std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  return std::string(path.substr(path.rfind('/') + 1));
}

HttpResponse refused(std::string code, std::string detail, const Asked& asked) {
  return problem_response(Problem(404, std::move(code), std::move(detail)), asked);
}

}  // namespace

Task<HttpResponse> get_document(Call call) {
  const NodeDocuments* const documents = call.services.documents;
  DocumentRequest request{document_name(call.request.head.target), std::move(call.query)};
  if (documents == nullptr || !documents->has(request.name))
    co_return refused("no_such_route", "this node has no /v1/" + request.name, call.asked);
  const std::string only = request.parameter("node");
  std::erase_if(request.parameters, [](const auto& entry) { return entry.first == "node"; });
  const std::vector<NodeDocument> nodes = co_await documents->of_all(std::move(request), only);
  if (nodes.empty())
    co_return refused("unknown_node", "there is no node \"" + only + "\": see /v1/cluster",
                      call.asked);
  co_return json_response(call.asked, cluster_document(call.services.clock.wall(), nodes));
}

}  // namespace ouro::api
