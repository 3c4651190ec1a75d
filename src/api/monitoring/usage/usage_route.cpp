// GET /v1/usage
#include "api/http/routes.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "api/monitoring/usage/size_report.hpp"
#include "api/monitoring/usage/usage_json.hpp"
#include "base/text.hpp"
#include "runtime/coroutine.hpp"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace ouro::api {

Task<HttpResponse> get_usage(Call call) {
  std::size_t limit = UsageTable::series_max;
  if (const std::string* const given = query_value(call, "limit"))
    limit = parse_integer<std::size_t>(*given).value_or(0);
  if (limit < 1 || limit > reported_buckets_max)
    co_return problem_response(
        bad_parameter("limit must be 1 to " + std::to_string(reported_buckets_max)), call.asked);
  const NodeDocuments& documents = call.services.documents;
  DocumentRequest sizes{size_report_document, {{"all", "1"}}};
  DocumentRequest rates{traffic_document};
  const std::vector<NodeDocument> parts = co_await documents.of_all(std::move(sizes));
  const std::vector<NodeDocument> traffic = co_await documents.of_all(std::move(rates));
  const auto view = call.services.metadata.view();
  std::string body = usage_json(traffic, parts, *view, limit);
  co_return json_response(call.asked, std::move(body));
}

}  // namespace ouro::api
