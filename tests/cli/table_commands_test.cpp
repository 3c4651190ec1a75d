#include "cli/tables/checkpoint.hpp"
#include "cli/tables/export_format.hpp"
#include "cli/tables/lambda_event.hpp"
#include "cli/tables/table_client.hpp"
#include "client/sdk/json_codec.hpp"
#include "client/sdk/retry.hpp"

#include "tests/support/catch.hpp"

namespace table_commands_test {

using namespace ouro;
using namespace ouro::cli;
using Names = std::vector<std::string>;

std::vector<nlohmann::json> three_records() {
  std::vector<nlohmann::json> records(3);
  for (std::size_t i = 0; i < records.size(); ++i)
    records[i]["dynamodb"]["SequenceNumber"] = std::to_string(9 + i);
  return records;
}

std::size_t handled(const net::HttpClientResponse& response) {
  return handler_outcome(response, three_records()).handled;
}

template <class T>
bool fails_with(const Result<T>& result, std::string_view text) {
  return !result && result.error().message.find(text) != std::string::npos;
}

TEST_CASE("a trigger reads a shard only after its parent has finished") {
  TriggerCheckpoint checkpoint{"arn", {{"a", {"", "15"}}}};
  REQUIRE(
      checkpoint.add_shards({{"d", "b", "30"}, {"a", "", "10"}, {"b", "a", "20"}, {"c", "a", "20"}})
          .has_value());
  CHECK(checkpoint.shards.at("a").next == "15");
  CHECK(checkpoint.shards.at("d").next == "30");
  CHECK(checkpoint.readable_shards() == Names{"a"});
  checkpoint.shards.at("a").finished = true;
  CHECK(checkpoint.readable_shards() == Names{"b", "c"});
  checkpoint.shards.at("b").finished = true;
  CHECK(checkpoint.readable_shards() == Names{"c", "d"});
}

TEST_CASE("a trigger does not skip a shard that expired unread") {
  TriggerCheckpoint checkpoint{"arn", {{"a", {"", "15", true}}}};
  CHECK(fails_with(checkpoint.add_shards({{"d", "b", "30"}}), "b expired"));
  CHECK(checkpoint.readable_shards().empty());
}

TEST_CASE("a trigger's checkpoint has a fixed form, and other values are rejected") {
  const std::string text =
      R"({"format":1,"shards":{"b":{"finished":true,"next":"7","parent":"a"}},"stream":"arn"})";
  const TriggerCheckpoint checkpoint{"arn", {{"b", {"a", "7", true}}}};
  CHECK(checkpoint.encode() == text);
  const Result<TriggerCheckpoint> decoded = TriggerCheckpoint::decode(text);
  CHECK((decoded && *decoded == checkpoint));
  CHECK(fails_with(TriggerCheckpoint::decode(R"({"format":2})"), "newer release"));
  for (const char* const other : {"", "[]", R"({"format":1,"stream":3})"})
    CHECK(fails_with(TriggerCheckpoint::decode(other), "other than a checkpoint"));
}

TEST_CASE("a trigger's event names its stream, and spells an identity as Lambda does") {
  std::vector<nlohmann::json> records(1);
  records[0]["userIdentity"] = {{"Type", "Service"}, {"PrincipalId", "p"}};
  CHECK(
      lambda_event(records, "arn") ==
      R"({"Records":[{"eventSourceARN":"arn","userIdentity":{"principalId":"p","type":"Service"}}]})");
}

TEST_CASE("a handler's response says how many records need no retry") {
  for (const char* const body :
       {"", "OK", "null", "{}", R"({"batchItemFailures":[]})", R"({"batchItemFailures":null})"})
    CHECK(handled({200, {}, body}) == 3);
  for (const char* const body :
       {R"({"errorType":"KeyError"})", "Task timed out after 3.00 seconds", R"({"batchItem)",
        R"({"batchItemFailures":3})", R"({"batchItemFailures":["10"]})",
        R"({"batchItemFailures":[{"itemIdentifier":"11"},{"itemIdentifier":""}]})"})
    CHECK(handled({200, {}, body}) == 0);
  CHECK(handled({302, {}, ""}) == 0);
  CHECK(handled({200, {{"x-amz-function-error", "Unhandled"}}, ""}) == 0);
  CHECK(handled({200,
                 {},
                 R"({"batchItemFailures":[{"itemIdentifier":"11"},{"itemIdentifier":"10"}]})"}) ==
        1);
  CHECK(handler_outcome(Error{ErrorCode::timeout, "late"}, three_records()).handled == 0);
}

TEST_CASE("a handler's own rejection is told from a missing response and from an outage") {
  const auto failure = [](const Result<net::HttpClientResponse>& response) {
    return handler_outcome(response, three_records()).failure;
  };
  for (const unsigned status : {429U, 503U})
    CHECK(failure(net::HttpClientResponse{status, {}, ""}) == HandlerFailure::unavailable);
  for (const unsigned status : {502U, 504U})
    CHECK(failure(net::HttpClientResponse{status, {}, ""}) == HandlerFailure::no_response);
  for (const unsigned status : {400U, 413U, 500U, 501U, 505U})
    CHECK(failure(net::HttpClientResponse{status, {}, ""}) == HandlerFailure::rejected);
  for (const ErrorCode code : {ErrorCode::unreachable, ErrorCode::untrusted})
    CHECK(failure(Error{code, ""}) == HandlerFailure::unavailable);
  for (const ErrorCode code : {ErrorCode::timeout, ErrorCode::connection_lost})
    CHECK(failure(Error{code, ""}) == HandlerFailure::no_response);
  const auto listing = [&](const std::string& id) {
    return failure(net::HttpClientResponse{
        200, {}, R"({"batchItemFailures":[{"itemIdentifier":")" + id + "\"}]}"});
  };
  CHECK(listing("9") == HandlerFailure::named);
  CHECK(listing("other") == HandlerFailure::rejected);
}

TEST_CASE("the parts of a dead letter are JSON together, even if they are of two attempts") {
  const std::string text(1'500'000, 'x'), event = R"({"Records":")" + text + "\"}";
  const Names first = dead_letter_parts(event, "cut \xc3"), second = dead_letter_parts(event, "");
  REQUIRE(first.size() == 2);
  const nlohmann::json letter = nlohmann::json::parse(first.at(0) + second.at(1));
  CHECK((letter.at("Records") == text));
  CHECK((letter.at("error") == "cut \uFFFD"));
}

TEST_CASE("a handler's URL has the default port of its scheme") {
  const auto parts = [](const char* url) -> std::string {
    const Result<net::HttpClientRequest> request = handler_request(url);
    return request ? request->host + " " + std::to_string(request->port) + " " + request->target
                   : "";
  };
  CHECK(parts("http://h") == "h 80 /");
  CHECK(parts("https://[::1]?a=b") == "::1 443 /?a=b");
  CHECK(parts("http://h:9000/a:b") == "h 9000 /a:b");
  for (const char* const url : {"h:1", "http://", "http://u:p@h", "http://a,b", "http://h/a b"})
    CHECK(parts(url).empty());
}

TEST_CASE("commands retry the DynamoDB errors that SDKs retry") {
  const auto retries = [](unsigned status, const std::string& name) {
    const sdk::FailedAttempt failed =
        sdk::classify(sdk::decode_error(status, R"({"__type":"com.amazon#)" + name + "\"}"));
    CHECK(failed.failure.code == name);
    CHECK(is_transient(failed.failure) == (failed.retry == sdk::FailedAttempt::Retry::later));
    return is_transient(failed.failure);
  };
  CHECK(retries(400, "ThrottlingException"));
  CHECK(retries(500, "InternalServerError"));
  CHECK(retries(503, "ServiceUnavailable"));
  CHECK(!retries(400, "TrimmedDataAccessException"));
}

TEST_CASE("only a full export in DynamoDB JSON is imported") {
  const auto summary = [](std::string_view text) {
    TextInput input(source_of(text));
    return read_summary_manifest(input);
  };
  const Result<std::uint64_t> count = summary(R"({"outputFormat":"DYNAMODB_JSON","itemCount":8})");
  CHECK((count && *count == 8));
  CHECK(fails_with(summary(R"({"outputFormat":"ION"})"), "as DYNAMODB_JSON"));
  CHECK(fails_with(summary(R"({"outputFormat":"DYNAMODB_JSON","exportType":"INCREMENTAL_EXPORT"})"),
                   "full export"));
}

TEST_CASE("the files of an export are in its folder, and add up to its summary") {
  const auto files = [](std::string_view text) {
    TextInput input(source_of(text));
    return read_files_manifest(input, 2);
  };
  const auto listed = files(R"({"itemCount":2,"dataFileS3Key":"../AWSDynamoDB/1/data/a.json.gz"})");
  CHECK((listed && listed->at(0).path == "data/a.json.gz"));
  CHECK(fails_with(files(R"({"itemCount":1,"dataFileS3Key":"a"})"), "the summary's is 2"));
  CHECK(fails_with(files("\n{\"itemCount\":-1}"), "line 2: itemCount"));
  CHECK(fails_with(files(R"({"itemCount":2,"md5Checksum":"AAAA"})"), "line 1: md5Checksum"));
}

TEST_CASE("imported items are checked against the keys of the table and its indexes") {
  const ItemValidator validator(nlohmann::json::parse(R"({
    "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"N"},
                            {"AttributeName":"g","AttributeType":"S"}],
    "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
    "GlobalSecondaryIndexes":[
      {"IndexName":"by-g","KeySchema":[{"AttributeName":"g","KeyType":"HASH"}]}]})"));
  const Result<std::string> plain = validator.key_of(R"({"id":{"N":"10"}})");
  const Result<std::string> exponent = validator.key_of(R"({"id":{"N":"1e1"},"g":{"S":"x"}})");
  CHECK((plain && exponent && *plain == *exponent));
  for (const char* const item :
       {"{}", R"({"id":1})", R"({"id":{"S":"1"}})", R"({"id":{"N":"1"},"g":{"N":"1"}})"})
    CHECK(validator.key_of(item).has_error());
}

}  // namespace table_commands_test
