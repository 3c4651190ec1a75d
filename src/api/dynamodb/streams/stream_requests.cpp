#include "api/dynamodb/streams/stream_requests.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api::ddb {
namespace {

StreamName read_stream_arn(Parameter in) {
  constexpr std::size_t length_min = 37, length_max = 1024;
  constexpr std::string_view separator = "/stream/";
  const std::string arn = in.text(length_min, length_max);
  if (arn.empty()) return {};
  const std::size_t at = arn.rfind(separator);
  const std::string_view of_table = std::string_view(arn).substr(0, at);
  const std::string_view table = without_arn(of_table);
  if (at == std::string::npos || table == of_table || !cluster::is_table_name(table)) {
    in.violates("Member must be the ARN of a stream");
    return {};
  }
  in.check_account(of_table);
  return {std::string(table), arn.substr(at + separator.size())};
}

std::string read_shard_id(Parameter in) {
  constexpr std::size_t length_min = 28, length_max = 65;
  return in.text(length_min, length_max);
}

std::size_t read_listing_limit(Parameter in) {
  constexpr std::int64_t page_max = 100;
  return static_cast<std::size_t>(std::min(in.integer(1).value_or(page_max), page_max));
}

}  // namespace

Expected<ListStreamsRequest> parse_list_streams(Parameter in) {
  in.allow({"TableName", "ExclusiveStartStreamArn", "Limit"});
  ListStreamsRequest request{in["TableName"].resource_name(),
                             read_stream_arn(in["ExclusiveStartStreamArn"]),
                             read_listing_limit(in["Limit"])};
  if (auto error = in.error()) return *std::move(error);
  return request;
}

Expected<DescribeStreamRequest> parse_describe_stream(Parameter in) {
  in.allow({"StreamArn", "ExclusiveStartShardId", "ShardFilter", "Limit"});
  const Parameter filter = in["ShardFilter"];
  filter.allow({"Type", "ShardId"});
  filter["Type"].required().choice({"CHILD_SHARDS"});
  DescribeStreamRequest request{
      read_stream_arn(in["StreamArn"].required()), read_shard_id(in["ExclusiveStartShardId"]),
      read_shard_id(filter["ShardId"].required()), read_listing_limit(in["Limit"])};
  if (auto error = in.error()) return *std::move(error);
  return request;
}

Expected<IteratorRequest> parse_get_iterator(Parameter in) {
  constexpr std::size_t digits_min = 21, digits_max = 40;
  in.allow({"StreamArn", "ShardId", "ShardIteratorType", "SequenceNumber"});
  IteratorRequest request{read_stream_arn(in["StreamArn"].required()),
                          read_shard_id(in["ShardId"].required())};
  const std::string_view type = in["ShardIteratorType"].required().choice(
      {"TRIM_HORIZON", "LATEST", "AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"});
  if (type == "LATEST") request.type = IteratorRequest::Type::latest;
  if (type == "AT_SEQUENCE_NUMBER") request.type = IteratorRequest::Type::at;
  if (type == "AFTER_SEQUENCE_NUMBER") request.type = IteratorRequest::Type::after;
  request.sequence_number = in["SequenceNumber"].text(digits_min, digits_max);
  if (auto error = in.error()) return *std::move(error);
  if (type.ends_with("_SEQUENCE_NUMBER") == request.sequence_number.empty())
    return invalid(
        "Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and a SequenceNumber, "
        "or (2) TRIM_HORIZON or LATEST and no SequenceNumber");
  return request;
}

Expected<RecordsRequest> parse_get_records(Parameter in, WallTime now) {
  constexpr std::size_t length_max = 2048;
  constexpr WallTime lifetime_us = WallTime{15} * 60 * 1'000'000;
  constexpr std::int64_t page_max = strong::stream_records_max;
  in.allow({"ShardIterator", "Limit"});
  const std::string text = in["ShardIterator"].required().text(1, length_max);
  const auto limit =
      static_cast<std::uint32_t>(in["Limit"].integer(1, page_max).value_or(page_max));
  if (auto error = in.error()) return *std::move(error);
  std::optional<ShardIterator> iterator = parse_shard_iterator(text);
  if (!iterator) return invalid("Invalid ShardIterator");
  if (now > iterator->issued && now - iterator->issued > lifetime_us)
    return ApiError("ExpiredIteratorException",
                    "Iterator expired: it is more than 15 minutes old. Call GetShardIterator with "
                    "the last sequence number");
  return RecordsRequest{*std::move(iterator), limit};
}

}  // namespace ouro::api::ddb
