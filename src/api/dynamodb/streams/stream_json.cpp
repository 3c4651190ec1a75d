#include "api/dynamodb/streams/stream_json.hpp"

#include "api/dynamodb/tables/key_schema_json.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace ouro::api::ddb {
namespace {

Json stream_summary(std::string_view bucket, const cluster::TableDefinition& table) {
  return {{"StreamArn", stream_arn(bucket, table.name, table.stream->created_ms)},
          {"StreamLabel", stream_label(table.stream->created_ms)},
          {"TableName", table.name}};
}

const char* stream_status(const cluster::TableStream& stream, const Lineage& lineage) {
  if (stream.ended_ms == 0) return lineage.shards.empty() ? "ENABLING" : "ENABLED";
  const auto is_open = [](const auto& shard) { return !shard.second.extent.end; };
  return lineage.shards.empty() || std::ranges::any_of(lineage.shards, is_open) ? "DISABLING"
                                                                                : "DISABLED";
}

Json stream_shard_json(const cluster::TableStream& stream, const DescribedShard& shard) {
  Json range{
      {"StartingSequenceNumber", sequence_number(stream, shard.id.shard, {shard.extent.first})}};
  if (shard.extent.end)
    range["EndingSequenceNumber"] = sequence_number(stream, shard.id.shard, {*shard.extent.end});
  Json described{{"ShardId", shard_id_text(shard.id)}, {"SequenceNumberRange", std::move(range)}};
  if (!shard.parent.empty()) described["ParentShardId"] = shard.parent;
  return described;
}

}  // namespace

std::string stream_list_json(std::string_view bucket,
                             const std::vector<cluster::SharedTable>& tables,
                             const ListStreamsRequest& request) {
  std::map<StreamName, cluster::SharedTable> sorted;
  for (const cluster::SharedTable& table : tables)
    sorted.emplace(StreamName{table->name, stream_label(table->stream->created_ms)}, table);
  Json document, streams = Json::array();
  auto next = sorted.upper_bound(request.after);
  for (; next != sorted.end() && streams.size() < request.limit; ++next)
    streams.push_back(stream_summary(bucket, *next->second));
  if (next != sorted.end()) document["LastEvaluatedStreamArn"] = streams.back()["StreamArn"];
  document["Streams"] = std::move(streams);
  return dump_json(document);
}

std::string stream_description_json(std::string_view bucket, const cluster::TableDefinition& table,
                                    const Lineage& lineage, const DescribeStreamRequest& request) {
  const cluster::TableStream& stream = *table.stream;
  Json described = stream_summary(bucket, table), shards = Json::array();
  described["StreamStatus"] = stream_status(stream, lineage);
  described["StreamViewType"] = stream_view_name(stream.view);
  described["CreationRequestDateTime"] = static_cast<double>(stream.created_ms) / 1000;
  described["KeySchema"] = key_schema_json(table.key);
  for (const auto& [id, shard] : lineage.shards) {
    if (id <= request.after || (!request.parent.empty() && shard.parent != request.parent))
      continue;
    if (shards.size() == request.limit) {
      described["LastEvaluatedShardId"] = shards.back()["ShardId"];
      break;
    }
    shards.push_back(stream_shard_json(stream, shard));
  }
  described["Shards"] = std::move(shards);
  return dump_json(Json{{"StreamDescription", std::move(described)}});
}

std::string shard_iterator_json(const ShardIterator& iterator, std::string_view number) {
  return dump_json(
      Json{{"ShardIterator", shard_iterator_text(iterator)}, {"OuroSequenceNumber", number}});
}

}  // namespace ouro::api::ddb
