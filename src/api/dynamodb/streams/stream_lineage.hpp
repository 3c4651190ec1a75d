// Derives the shards of a stream, and positions in them, from what the bucket's shards report.
// Pure. Each `table` must have a stream, which may have ended.
#pragma once

#include "api/dynamodb/streams/stream_requests.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::api::ddb {

/// The log positions of a stream's shard.
struct ShardExtent {
  std::uint64_t first = 0;             ///< It may have been trimmed.
  std::optional<std::uint64_t> end{};  ///< Exclusive. Set once it is closed.
  /// Set if it has children. 0 if the split came before the shard had logged the stream.
  std::optional<std::uint64_t> split_ms{};
};

/// Fails with a 503 if the shard has yet to log the stream, or with stream_shard_not_found().
[[nodiscard]] Expected<ShardExtent> extent_of(const cluster::TableDefinition& table, unsigned depth,
                                              const strong::StreamPage& report);

struct DescribedShard {
  StreamShardId id{};
  std::string parent{};  ///< Empty if it began with the stream.
  ShardExtent extent{};
};

struct Lineage {
  /// By id, which puts parents first. Empty while a shard has yet to log the stream.
  std::map<std::string, DescribedShard> shards{};
  std::vector<unsigned> missing{};  ///< It is incomplete without the reports of these shards.
};

[[nodiscard]] Lineage trace_lineage(const cluster::TableDefinition& table,
                                    const std::map<unsigned, strong::StreamPage>& reports);

/// The iterator that `request` asks for, without its time.
[[nodiscard]] Expected<ShardIterator> seek_shard(const cluster::TableDefinition& table,
                                                 StreamShard shard, const IteratorRequest& request,
                                                 const strong::StreamPage& report);

/// Where to read after `page`, which was read at `iterator`. Nothing at the end of a closed shard.
[[nodiscard]] Expected<std::optional<ShardIterator>> iterator_after(
    const cluster::TableDefinition& table, ShardIterator iterator, const strong::StreamPage& page);

[[nodiscard]] ApiError stream_shard_not_found();
[[nodiscard]] ApiError trimmed_data();

}  // namespace ouro::api::ddb
