// Takes DynamoDB requests through all pure steps from body to response, for one table.
#pragma once

#include "api/dynamodb/item_response.hpp"
#include "api/dynamodb/item_txn.hpp"
#include "api/dynamodb/page_builder.hpp"
#include "api/dynamodb/tables/table_json.hpp"
#include "api/dynamodb/tables/table_requests.hpp"
#include "base/check.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api::ddb::sampled {

constexpr std::string_view stored_item = R"({"g":"x","id":"a","n":1})";
constexpr std::string_view batch = R"({"RequestItems":{"orders":[
  {"PutRequest":{"Item":{"id":{"S":"a"}}}},{"DeleteRequest":{"Key":{"id":{"S":"b"}}}}]}})";
constexpr std::string_view update = R"({"TableName":"orders","Key":{"id":{"S":"a"}},
  "UpdateExpression":"SET g = :g","ExpressionAttributeValues":{":g":{"S":"y"}},
  "ReturnValues":"UPDATED_NEW","ReturnConsumedCapacity":"INDEXES"})";

inline cluster::SharedTable orders() {
  cluster::TableDefinition table{.name = "orders", .id = 1, .key = {{{"id"}}}};
  table.indexes.push_back({.name = "by_g", .id = 2, .key = {{{"g"}}}, .ready = true});
  return std::make_shared<const cluster::TableDefinition>(std::move(table));
}

inline Expected<ItemRequest> decode_update(Parameter body) {
  return decode_single(body, ItemAction::Kind::update);
}

template <auto decode>
Expected<std::string> respond_items(Parameter body) {
  Expected<ItemRequest> request = decode(body);
  if (!request) return request.error();
  check(!request->actions.empty());
  for (ItemAction& action : request->actions) {
    if (const auto bound = bind_table(action, orders()); !bound) return error_of(bound.error());
    if (request->reads()) action.result.value.bytes = SharedBytes(nullptr, stored_item);
  }
  const strong::Txn txn = txn_of(*request, request->actions, "ann", "1");
  check(txn.compare.size() + txn.then.size() >= request->actions.size());
  return item_response(*request);
}

template <auto decode>
Expected<std::string> respond_page(Parameter body) {
  const Expected<PageRequest> request = decode(body);
  if (!request) return request.error();
  const Expected<PagePlan> plan = plan_page(*request, orders());
  if (!plan) return plan.error();
  PageBuilder page(*request, *plan);
  check(page.wanted() > 0);
  check(page.add(stored_item));
  return std::move(page).finish();
}

inline Expected<std::string> respond_create(Parameter body) {
  const Expected<cluster::TableDefinition> table = parse_create_table(body);
  if (!table) return table.error();
  return table_description_json("Table", "dynamodb", *table, {});
}

template <auto parse>
Expected<std::string> respond_edit(Parameter body) {
  const Expected<TableEdit> edit = parse(body);
  if (!edit) return edit.error();
  cluster::TableDefinition table = *orders();
  if (auto error = edit->apply(table)) return *error;
  return table_description_json("Table", "dynamodb", table, {});
}

struct Sample {
  Expected<std::string> (*respond)(Parameter);
  std::string text;
};

/// A valid request for each decoder.
inline std::vector<Sample> samples() {
  const std::string tagged = R"({"ResourceArn":")" + table_arn("dynamodb", "orders");
  return {
      {respond_items<decode_update>, std::string(update)},
      {respond_items<decode_batch_write>, std::string(batch)},
      {respond_items<decode_batch_get>, R"({"ReturnConsumedCapacity":"TOTAL","RequestItems":
      {"orders":{"Keys":[{"id":{"S":"a"}},{"id":{"S":"b"}}],"AttributesToGet":["n"]}}})"},
      {respond_items<decode_transact_get>,
       R"({"TransactItems":[{"Get":{"TableName":"orders","Key":{"id":{"S":"a"}}}}]})"},
      {respond_items<decode_transact_write>, R"({"ClientRequestToken":"t","TransactItems":[
      {"Put":{"TableName":"orders","Item":{"id":{"S":"a"}}}},{"ConditionCheck":
      {"TableName":"orders","Key":{"id":{"S":"b"}},"ConditionExpression":"n < g"}}]})"},
      {respond_page<decode_query>, R"({"TableName":"orders","IndexName":"by_g","Limit":1,
      "KeyConditionExpression":"g = :g","ExpressionAttributeValues":{":g":{"S":"x"}},
      "ExclusiveStartKey":{"id":{"S":"a"},"g":{"S":"x"}},"ScanIndexForward":false})"},
      {respond_page<decode_scan>,
       R"({"TableName":"orders","Segment":1,"TotalSegments":2,"Select":"COUNT"})"},
      {respond_items<decode_single_of<ItemAction::Kind::get>>,
       R"({"TableName":"orders","Key":{"id":{"S":"a"}},"ProjectionExpression":"n"})"},
      {respond_items<decode_single_of<ItemAction::Kind::put>>,
       R"({"TableName":"orders","Item":{"id":{"S":"a"}},"Expected":{"n":{"Exists":false}}})"},
      {respond_items<decode_single_of<ItemAction::Kind::remove>>,
       R"({"TableName":"orders","Key":{"id":{"S":"a"}},"ReturnValues":"ALL_OLD"})"},
      {respond_create, R"({"TableName":"orders","BillingMode":"PAY_PER_REQUEST",
      "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}],
      "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}]})"},
      {respond_edit<parse_update_table>, R"({"TableName":"orders","BillingMode":"PAY_PER_REQUEST",
      "GlobalSecondaryIndexUpdates":[{"Delete":{"IndexName":"by_g"}},{"Create":
      {"IndexName":"by_id","KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
      "Projection":{"ProjectionType":"INCLUDE","NonKeyAttributes":["n"]}}}]})"},
      {respond_edit<parse_delete_table>, R"({"TableName":"orders"})"},
      {respond_edit<parse_update_ttl>,
       R"({"TableName":"orders","TimeToLiveSpecification":{"Enabled":true,"AttributeName":"n"}})"},
      {respond_edit<parse_tag_resource>, tagged + R"(","Tags":[{"Key":"k","Value":"v"}]})"},
      {respond_edit<parse_untag_resource>, tagged + R"(","TagKeys":["k"]})"},
      {respond_edit<parse_update_table>, R"({"TableName":"orders","BillingMode":"PAY_PER_REQUEST",
      "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"},
      "SSESpecification":{"Enabled":true,"SSEType":"KMS","KMSMasterKeyId":"k"}})"},
      {respond_edit<parse_update_backups>, R"({"TableName":"orders",
      "PointInTimeRecoverySpecification":{"PointInTimeRecoveryEnabled":true}})"},
  };
}

}  // namespace ouro::api::ddb::sampled
