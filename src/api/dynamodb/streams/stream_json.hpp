// The responses that list and describe streams. Pure.
#pragma once

#include "api/dynamodb/streams/stream_lineage.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace ouro::api::ddb {

/// The page that `request` selects from these definitions, each of which has a stream.
[[nodiscard]] std::string stream_list_json(std::string_view bucket,
                                           const std::vector<cluster::SharedTable>& tables,
                                           const ListStreamsRequest& request);
[[nodiscard]] std::string stream_description_json(std::string_view bucket,
                                                  const cluster::TableDefinition& table,
                                                  const Lineage& lineage,
                                                  const DescribeStreamRequest& request);
/// `number` is its resuming_number().
[[nodiscard]] std::string shard_iterator_json(const ShardIterator& iterator,
                                              std::string_view number);

}  // namespace ouro::api::ddb
