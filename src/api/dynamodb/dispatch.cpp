// The route of the DynamoDB API: runs the operation that X-Amz-Target names.
#include "api/dynamodb/context.hpp"
#include "api/dynamodb/data_operations.hpp"
#include "api/dynamodb/streams/stream_operations.hpp"
#include "api/dynamodb/tables/table_operations.hpp"
#include "api/http/aws_response.hpp"
#include "api/http/routes.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace ddb {
namespace {

struct NamedOperation {
  std::string_view name;
  OperationHandler run;
};

constexpr NamedOperation named_operations[]{
    {"GetItem", get_item},
    {"PutItem", put_item},
    {"UpdateItem", update_item},
    {"DeleteItem", delete_item},
    {"Query", query_items},
    {"Scan", scan_items},
    {"BatchGetItem", batch_get_item},
    {"BatchWriteItem", batch_write_item},
    {"TransactGetItems", transact_get_items},
    {"TransactWriteItems", transact_write_items},
    {"CreateTable", create_table},
    {"DescribeTable", describe_table},
    {"UpdateTable", update_table},
    {"DeleteTable", delete_table},
    {"ListTables", list_tables},
    {"TagResource", tag_resource},
    {"UntagResource", untag_resource},
    {"ListTagsOfResource", list_tags_of_resource},
    {"UpdateTimeToLive", update_time_to_live},
    {"DescribeTimeToLive", describe_time_to_live},
    {"DescribeContinuousBackups", describe_continuous_backups},
    {"UpdateContinuousBackups", update_continuous_backups},
    {"ListBackups", list_backups},
    {"DescribeKinesisStreamingDestination", describe_kinesis_destination},
    {"DescribeContributorInsights", describe_contributor_insights},
    {"DescribeLimits", describe_limits},
    {"DescribeEndpoints", describe_endpoints},
};

constexpr NamedOperation stream_operations[]{
    {"GetRecords", get_records},
    {"GetShardIterator", get_shard_iterator},
    {"DescribeStream", describe_stream},
    {"ListStreams", list_streams},
};

/// A feature of DynamoDB that is left out, and a word in the targets of its operations.
struct OmittedFeature {
  std::string_view word;
  std::string_view feature;
};

constexpr OmittedFeature omitted_features[]{
    {"Execute", "PartiQL; use the item operations, Query and Scan"},
    {"Kinesis", "Kinesis; use the table's stream"},
    {"GlobalTable", "global tables; place the bucket in several regions"},
    {"Replica", "global tables; place the bucket in several regions"},
    {"Backup", "AWS backups; use `ouro backup`"},
    {"Restore", "AWS backups; use `ouro backup`"},
    {"Import", "imports from S3; use `ouro import --table`"},
    {"Export", "exports to S3; use `ouro export --table`"},
    {"Policy", "resource policies; use roles and grants"},
};

Expected<const NamedOperation*> find_operation(std::string_view target) {
  constexpr std::string_view service = "DynamoDB_20120810.";
  constexpr std::string_view streams = "DynamoDBStreams_20120810.";
  constexpr std::size_t shown_max = 100;
  if (target.starts_with(service))
    for (const NamedOperation& operation : named_operations)
      if (operation.name == target.substr(service.size())) return &operation;
  if (target.starts_with(streams))
    for (const NamedOperation& operation : stream_operations)
      if (operation.name == target.substr(streams.size())) return &operation;
  std::string message = target.empty()
                            ? "The header X-Amz-Target must name an operation of the DynamoDB API"
                            : "Unsupported operation " + std::string(target.substr(0, shown_max));
  for (const auto& [word, feature] : omitted_features) {
    if (!target.contains(word)) continue;
    message.append(": Ouro does not have ").append(feature);
    break;
  }
  return ApiError("UnknownOperationException", std::move(message));
}

/// The response counts as unsent, because it may carry items.
HttpResponse counted_response(const Call& call, std::string json, unsigned status) {
  HttpResponse response = aws_response(call.asked, std::move(json), status);
  response.body = call.unsent.count(std::move(response.body));
  return response;
}

HttpResponse error_response(const Call& call, const ApiError& error) {
  if (error.type.empty()) return problem_response(error.problem, call.asked);
  return counted_response(call, error_json(error), error.problem.status);
}

}  // namespace
}  // namespace ddb

Task<HttpResponse> serve_dynamodb(Call call) {
  const auto operation = ddb::find_operation(call.request.head.field("X-Amz-Target"));
  if (!operation) co_return ddb::error_response(call, operation.error());
  ddb::RequestBody body(call.name.bucket);
  std::optional<ddb::ApiError> error;
  const auto parse = [&] { error = body.parse(call.request.body); };
  if (needs_lane(call.request.body.size())) {
    const std::optional<ddb::ApiError> late = co_await ddb::run_on_lane(call, parse);
    if (late) error = late;
  } else {
    parse();
  }
  if (error) co_return ddb::error_response(call, *error);
  ddb::Context context{call, body.root()};
  ddb::Expected<std::string> json = co_await (*operation)->run(context);
  if (!json) co_return ddb::error_response(call, json.error());
  if (call.unsent.refuses(*json) && is_aws_read(call.request.head))
    co_return problem_response(problem_of(too_much_unsent()), call.asked);
  co_return ddb::counted_response(call, *std::move(json), 200);
}

}  // namespace ouro::api
