// Decodes the requests of DynamoDB Streams. Pure.
#pragma once

#include "api/dynamodb/parameters.hpp"
#include "api/dynamodb/streams/stream_names.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace ouro::api::ddb {

/// What an ARN says. They sort by table, and then by age.
struct StreamName {
  std::string table{};
  std::string label{};

  auto operator<=>(const StreamName&) const = default;
};

struct ListStreamsRequest {
  std::string table{};  ///< Empty: all.
  StreamName after{};
  std::size_t limit = 0;
};

struct DescribeStreamRequest {
  StreamName stream{};
  std::string after{};
  std::string parent{};  ///< If not empty: only the children of this shard.
  std::size_t limit = 0;
};

struct IteratorRequest {
  enum class Type : std::uint8_t { trim_horizon, latest, at, after };

  StreamName stream{};
  std::string shard{};
  Type type = Type::trim_horizon;
  std::string sequence_number{};
};

struct RecordsRequest {
  ShardIterator iterator{};
  std::uint32_t limit = 0;
};

[[nodiscard]] Expected<ListStreamsRequest> parse_list_streams(Parameter in);
[[nodiscard]] Expected<DescribeStreamRequest> parse_describe_stream(Parameter in);
[[nodiscard]] Expected<IteratorRequest> parse_get_iterator(Parameter in);
/// Also fails with ExpiredIteratorException.
[[nodiscard]] Expected<RecordsRequest> parse_get_records(Parameter in, WallTime now);

}  // namespace ouro::api::ddb
