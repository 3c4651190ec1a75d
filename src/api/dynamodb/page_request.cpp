#include "api/dynamodb/page_request.hpp"

#include "api/dynamodb/index_projection.hpp"
#include "dynamodb/wire.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

using PageSelect = PageRequest::Select;

constexpr std::int64_t scan_segments_max = 1'000'000;

Expected<PageSelect> select_of(std::string_view choice, const PageRequest& request) {
  const bool indexed = !request.index_name.empty();
  if (request.expressions.projection) {
    if (choice.empty() || choice == "SPECIFIC_ATTRIBUTES") return PageSelect::specific;
    return invalid(
        "Cannot specify the ProjectionExpression or AttributesToGet when choosing to get " +
        std::string(choice));
  }
  if (choice == "SPECIFIC_ATTRIBUTES")
    return invalid(
        "Must specify the AttributesToGet or ProjectionExpression when choosing to get "
        "SPECIFIC_ATTRIBUTES");
  if (choice == "ALL_PROJECTED_ATTRIBUTES" && !indexed)
    return invalid("ALL_PROJECTED_ATTRIBUTES can be used only when Querying using an IndexName");
  if (choice == "COUNT") return PageSelect::count;
  return indexed && choice != "ALL_ATTRIBUTES" ? PageSelect::projected : PageSelect::all;
}

/// The parameters that Query and Scan share. The caller reads those in `more`.
Expected<PageRequest> decode_page(Parameter in, bool is_query, Parameter::Names more) {
  in.allow({"TableName", "IndexName", "Select", "Limit", "ConsistentRead", "ExclusiveStartKey",
            "ReturnConsumedCapacity", "ProjectionExpression", "FilterExpression",
            "ExpressionAttributeNames", "ExpressionAttributeValues", "AttributesToGet",
            "ConditionalOperator"},
           more);
  PageRequest request{.table_name = in["TableName"].required().table_name()};
  if (auto error = in.error()) return *error;
  request.index_name = in["IndexName"].resource_name();
  request.capacity = capacity_detail(in);
  const std::string_view choice = in["Select"].choice(
      {"SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES"});
  if (const auto limit = in["Limit"].integer(1)) request.limit = static_cast<std::size_t>(*limit);
  request.consistent = in["ConsistentRead"].boolean().value_or(false);
  if (auto error = in.error()) return *error;

  dynamodb::Result<dynamodb::Expressions> expressions = dynamodb::parse_expressions(
      in.json(), {.projection = true, .filter = true, .key_condition = is_query});
  if (!expressions) return error_of(expressions.error());
  request.expressions = *std::move(expressions);
  const Expected<PageSelect> select = select_of(choice, request);
  if (!select) return select.error();
  request.select = *select;
  if (const Parameter start = in["ExclusiveStartKey"]) {
    dynamodb::Result<dynamodb::Item> key = dynamodb::parse_item(start.json());
    if (!key) return invalid("The provided starting key is invalid: " + key.error().message);
    request.start_key = *std::move(key);
  }
  return request;
}

std::optional<ApiError> plan_index(const PageRequest& request, PagePlan& plan) {
  plan.index = plan.table->index(request.index_name);
  if (plan.index == nullptr)
    return invalid("The table does not have the specified index: " + request.index_name);
  const cluster::TableIndex& index = *plan.index;
  if (!index.local && request.consistent)
    return invalid("Consistent reads are not supported on global secondary indexes");
  if (!index.ready)
    return invalid("Cannot read from backfilling global secondary index: " + index.name);
  if (index.projection == cluster::ProjectionType::all) return std::nullopt;

  const auto lacks = [&](std::string_view name) { return !is_projected(*plan.table, index, name); };
  plan.fetches = request.select == PageSelect::all;
  if (plan.fetches && !index.local)
    return invalid_parameter(
        "Select type ALL_ATTRIBUTES is not supported for global secondary index " + index.name +
        " because its projection type is not ALL");
  if (request.expressions.projection) {
    for (const dynamodb::Path& path : request.expressions.projection->paths) {
      if (!lacks(dynamodb::root_of(path))) continue;
      if (!index.local)
        return invalid_parameter("Global secondary index " + index.name + " does not project [" +
                                 dynamodb::excerpt(dynamodb::root_of(path)) + "]");
      plan.fetches = true;
    }
  }
  if (!request.expressions.filter) return std::nullopt;
  const std::vector<std::string_view> filtered =
      dynamodb::attributes_of(*request.expressions.filter);
  const auto missing = std::ranges::find_if(filtered, lacks);
  if (missing == filtered.end()) return std::nullopt;
  // DynamoDB accepts a Scan of a global index, in which the attribute counts as absent.
  if (index.local)
    plan.fetches = true;
  else if (request.expressions.key_condition)
    return invalid_parameter("Secondary index " + index.name +
                             " does not project one or more filter attributes: [" +
                             dynamodb::excerpt(*missing) + "]");
  return std::nullopt;
}

std::optional<ApiError> plan_span(const PageRequest& request, PagePlan& plan) {
  const bool indexed = plan.index != nullptr;
  plan.key_prefix = dynamodb::table_prefix(request.table_name);
  if (!request.expressions.key_condition) {
    plan.span =
        dynamodb::segment_span(indexed ? "" : plan.key_prefix, request.segment, request.segments);
    return std::nullopt;
  }
  const dynamodb::KeySchema& schema = indexed ? plan.index->key : plan.table->key;
  const auto condition = dynamodb::key_condition_of(*request.expressions.key_condition, schema);
  if (!condition) return error_of(condition.error());
  if (request.expressions.filter)
    for (const std::string_view name : dynamodb::attributes_of(*request.expressions.filter))
      if (dynamodb::is_key(schema, name))
        return invalid(
            "Filter Expression can only contain non-primary key attributes: Primary key "
            "attribute: " +
            std::string(name));
  plan.span = indexed ? dynamodb::index_span(*condition)
                      : dynamodb::table_span(request.table_name, *condition);
  if (!indexed || plan.index->local)
    plan.key_prefix = dynamodb::partition_prefix(request.table_name, condition->partition.front());
  return std::nullopt;
}

/// Nothing unless `key` has exactly the attributes of position_key(), with valid values.
std::optional<std::string> position_of(const PagePlan& plan, const dynamodb::Item& key) {
  const auto item_key = dynamodb::key_of_item(plan.table->name, plan.table->key, key);
  if (!item_key || position_key(plan, key).size() != key.size()) return std::nullopt;
  if (plan.index == nullptr) return *item_key;
  std::optional<std::string> term = dynamodb::index_term(plan.index->key, key);
  if (term) *term += *item_key;
  return term;
}

std::optional<ApiError> plan_start(const PageRequest& request, PagePlan& plan) {
  const std::optional<std::string> position = position_of(plan, *request.start_key);
  if (!position)
    return invalid(
        "The provided starting key is invalid: The provided key element does not match the schema");
  if (!plan.span.contains(*position))
    return invalid(request.expressions.key_condition
                       ? "The provided starting key is outside query boundaries based on provided "
                         "conditions"
                       : "The provided starting key is invalid: It belongs to another Segment");
  if (request.reverse)
    plan.span.end = *position;
  else
    plan.span.start = *position + '\0';
  return std::nullopt;
}

}  // namespace

Expected<PageRequest> decode_query(Parameter body) {
  const bool forward = body["ScanIndexForward"].boolean().value_or(true);
  Expected<PageRequest> request = decode_page(
      body, true, {"KeyConditionExpression", "ScanIndexForward", "KeyConditions", "QueryFilter"});
  if (request) request->reverse = !forward;
  return request;
}

Expected<PageRequest> decode_scan(Parameter body) {
  const auto segment = body["Segment"].integer(0, scan_segments_max - 1);
  const auto segments = body["TotalSegments"].integer(1, scan_segments_max);
  Expected<PageRequest> request =
      decode_page(body, false, {"Segment", "TotalSegments", "ScanFilter"});
  if (!request || (!segment && !segments)) return request;
  if (!segments)
    return invalid(
        "The TotalSegments parameter is required but was not present in the request when Segment "
        "parameter is present");
  if (!segment)
    return invalid(
        "The Segment parameter is required but was not present in the request when parameter "
        "TotalSegments is present");
  if (*segment >= *segments)
    return invalid(
        "The Segment parameter is zero-based and must be less than parameter TotalSegments: "
        "Segment: " +
        std::to_string(*segment) + " is not less than TotalSegments: " + std::to_string(*segments));
  request->segment = static_cast<std::uint32_t>(*segment);
  request->segments = static_cast<std::uint32_t>(*segments);
  return request;
}

Expected<PagePlan> plan_page(const PageRequest& request, cluster::SharedTable table) {
  PagePlan plan{std::move(table)};
  std::optional<ApiError> error;
  if (!request.index_name.empty()) error = plan_index(request, plan);
  if (!error) error = plan_span(request, plan);
  if (!error && request.start_key) error = plan_start(request, plan);
  if (error) return *error;
  return plan;
}

dynamodb::Item position_key(const PagePlan& plan, const dynamodb::Item& item) {
  dynamodb::Item key;
  dynamodb::copy_key_attributes(plan.table->key, item, key);
  if (plan.index != nullptr) dynamodb::copy_key_attributes(plan.index->key, item, key);
  return key;
}

}  // namespace ouro::api::ddb
