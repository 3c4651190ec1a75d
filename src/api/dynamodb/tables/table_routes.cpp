#include "api/dynamodb/tables/table_routes.hpp"

#include "api/dynamodb/context.hpp"
#include "api/dynamodb/tables/table_catalog.hpp"
#include "api/dynamodb/tables/table_json.hpp"
#include "runtime/coroutine.hpp"

#include <vector>

namespace ouro::api {

Task<HttpResponse> get_tables(Call call) {
  if (call.services.metadata.view()->bucket(call.name.bucket).type != cluster::BucketType::dynamodb)
    co_return problem_response(
        Problem(409, "wrong_type", "only a bucket with type=dynamodb has tables"), call.asked);
  ddb::TableCatalog catalog(call, call.request.received + ddb::request_timeout);
  std::vector<cluster::SharedTable> tables = co_await catalog.list();
  std::erase_if(tables, [&call](const cluster::SharedTable& table) {
    return !call.caller.may(Verb::monitor) && !ddb::may_see_table(call, table->name);
  });
  const strong::TableSurvey sizes = co_await catalog.survey(0);
  co_return json_response(call.asked, ddb::table_list_json(tables, sizes));
}

}  // namespace ouro::api
