#include "tests/consistency/sdk_client.hpp"

#include <algorithm>
#include <utility>

namespace ouro::consistency {

using namespace std::chrono_literals;

RestRequest SdkCall::to(const std::string& bucket) const {
  RestRequest sent("POST", "/v1/dynamodb/" + bucket, request.dump());
  sent.fields = {{"Content-Type", "application/x-amz-json-1.0"},
                 {"X-Amz-Target", std::string(service) + "_20120810." + operation}};
  return sent;
}

Task<void> SdkClient::attempt(SdkCall& call) {
  if (call.attempts++ == 0) call.invocation = client_.unique();
  RestRequest request = call.to(client_.bucket());
  request.fields.emplace_back("amz-sdk-invocation-id", std::to_string(call.invocation));
  request.fields.emplace_back("amz-sdk-request", "attempt=" + std::to_string(call.attempts));
  // A retry may then overtake the attempt before it.
  if (client_.random().one_in(12)) request.timeout = 100us * client_.random().below(30);
  const RestResponse response =
      co_await client_.transport().send(client_.random().next(), std::move(request));
  if (response.status == 500 || (response.status == 0 && response.delivered)) call.in_doubt = true;
  if (response.status == 0 || client_.random().one_in(12)) co_return;
  call.response = Json::parse(response.body);
  call.answered = response.status < 500;
  if (!call.answered || response.status == 200) co_return;
  const std::string type = call.response.at("__type");
  call.error = type.substr(type.find('#') + 1);
}

Task<void> SdkClient::send(SdkCall& call, bool healthy) {
  const Duration end = healthy ? client_.recovery_deadline() : Duration();
  Transport& transport = client_.transport();
  for (std::uint64_t retry = 0; !call.answered && (retry < 3 || transport.elapsed() < end);
       ++retry) {
    if (retry > 0) co_await transport.delay(1ms * client_.random().below(25 * retry));
    co_await attempt(call);
  }
  if (healthy && !call.answered)
    client_.report("a healthy cluster does not serve " + call.operation + ": " +
                   call.response.dump());
}

bool SdkClient::check(const SdkCall& call, std::initializer_list<std::string_view> expected) {
  if (!call.error.empty() && std::ranges::find(expected, call.error) == expected.end())
    client_.report(call.operation + " " + call.request.dump() + " failed: " + call.response.dump());
  return call.succeeded();
}

Task<std::optional<std::vector<Json>>> SdkClient::read_all(SdkCall& call, bool healthy) {
  std::vector<Json> items;
  while (true) {
    co_await send(call, healthy);
    if (!call.succeeded()) co_return std::nullopt;
    for (const Json& item : call.response.at("Items")) items.push_back(item);
    if (!call.response.contains("LastEvaluatedKey")) co_return items;
    call.request["ExclusiveStartKey"] = call.response["LastEvaluatedKey"];
    call = SdkCall(call.operation, call.request);
  }
}

Task<void> SdkClient::create_table(Json definition) {
  SdkCall create("CreateTable", std::move(definition));
  co_await send(create, true);
  check(create, {"ResourceInUseException"});
  co_await await_active(create.request.at("TableName").get<std::string>());
}

Task<void> SdkClient::await_active(std::string table) {
  for (const Duration end = client_.recovery_deadline(); client_.transport().elapsed() < end;) {
    SdkCall describe("DescribeTable", {{"TableName", table}});
    co_await send(describe, true);
    if (!check(describe) || is_active(describe.response)) co_return;
    co_await client_.transport().delay(100ms);
  }
  client_.report("the table " + table + " does not become active");
}

Json table_definition(const std::string& name) {
  Json table{{"TableName", name}, {"BillingMode", "PAY_PER_REQUEST"}};
  table["KeySchema"] = {{{"AttributeName", "p"}, {"KeyType", "HASH"}},
                        {{"AttributeName", "s"}, {"KeyType", "RANGE"}}};
  table["AttributeDefinitions"] = {{{"AttributeName", "p"}, {"AttributeType", "S"}},
                                   {{"AttributeName", "s"}, {"AttributeType", "N"}}};
  return table;
}

Json streamed_table_definition(const std::string& name) {
  Json table = table_definition(name);
  table["StreamSpecification"] = {{"StreamEnabled", true},
                                  {"StreamViewType", "NEW_AND_OLD_IMAGES"}};
  return table;
}

Json item_key(const std::string& partition, std::uint64_t sort) {
  return {{"p", {{"S", partition}}}, {"s", {{"N", std::to_string(sort)}}}};
}

Json number_value(std::int64_t number) { return {{"N", std::to_string(number)}}; }

std::int64_t number_of(const Json& value) { return std::stoll(value.at("N").get<std::string>()); }

bool is_active(const Json& response) {
  const Json& table = response.at("Table");
  for (const Json& index : table.value("GlobalSecondaryIndexes", Json::array()))
    if (index.at("IndexStatus") != "ACTIVE") return false;
  return table.at("TableStatus") == "ACTIVE";
}

}  // namespace ouro::consistency
