#include "api/dynamodb/streams/stream_lineage.hpp"

#include "cluster/state/strong_bucket.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::api::ddb {

Expected<ShardExtent> extent_of(const cluster::TableDefinition& table, unsigned depth,
                                const strong::StreamPage& report) {
  if (depth < table.stream->first_depth) return stream_shard_not_found();
  if (report.spans.empty()) {
    // The shard may have learnt of the stream's beginning and end at once.
    if (table.stream->ended_ms != 0 && report.epoch >= table.epoch) return ShardExtent{.end = 0};
    return unavailable("The stream is being enabled; retry");
  }
  if (depth < report.spans.front().depth) return ShardExtent{.end = 0, .split_ms = 0};
  const auto span = std::ranges::find(report.spans, depth, &strong::StreamSpan::depth);
  if (span == report.spans.end()) return stream_shard_not_found();
  ShardExtent extent{span->first, span->end};
  if (std::next(span) != report.spans.end()) extent.split_ms = std::next(span)->opened / 1000;
  return extent;
}

Lineage trace_lineage(const cluster::TableDefinition& table,
                      const std::map<unsigned, strong::StreamPage>& reports) {
  const cluster::TableStream& stream = *table.stream;
  std::vector<DescribedShard> unvisited;
  unvisited.reserve(1U << stream.first_depth);
  for (unsigned number = 0; number < 1U << stream.first_depth; ++number)
    unvisited.push_back({.id = {{number, stream.first_depth}, stream.created_ms}});
  Lineage lineage;
  while (!unvisited.empty()) {
    DescribedShard next = std::move(unvisited.back());
    unvisited.pop_back();
    const auto [number, depth] = next.id.shard;
    if (!reports.contains(number)) {
      lineage.missing.push_back(number);
      continue;
    }
    const Expected<ShardExtent> extent = extent_of(table, depth, reports.at(number));
    if (!extent) return {};
    next.extent = *extent;
    std::string name = shard_id_text(next.id);
    if (extent->split_ms) {
      const std::uint64_t created_ms = std::max(*extent->split_ms, next.id.created_ms + 1);
      for (const unsigned child : {number, cluster::child_shard(number, depth)})
        unvisited.push_back({.id = {{child, depth + 1}, created_ms}, .parent = name});
    }
    lineage.shards.emplace(std::move(name), std::move(next));
  }
  return lineage;
}

Expected<ShardIterator> seek_shard(const cluster::TableDefinition& table, StreamShard shard,
                                   const IteratorRequest& request,
                                   const strong::StreamPage& report) {
  const Expected<ShardExtent> extent = extent_of(table, shard.depth, report);
  if (!extent) return extent.error();
  ShardIterator iterator{table.name, table.stream->id, shard};
  const strong::StreamPosition end{extent->end.value_or(report.latest + 1)};
  if (request.type == IteratorRequest::Type::latest) iterator.from = end;
  if (request.sequence_number.empty()) return iterator;
  iterator.from = parse_sequence_number(*table.stream, shard, request.sequence_number);
  if (!iterator.from || *iterator.from > end)
    return invalid("Invalid SequenceNumber: it is not one of shard " + request.shard);
  if (request.type == IteratorRequest::Type::at && iterator.from->index > 0) --iterator.from->index;
  return iterator;
}

Expected<std::optional<ShardIterator>> iterator_after(const cluster::TableDefinition& table,
                                                      ShardIterator iterator,
                                                      const strong::StreamPage& page) {
  const Expected<ShardExtent> extent = extent_of(table, iterator.shard.depth, page);
  if (!extent) return extent.error();
  if (extent->end) {
    const strong::StreamPosition end{*extent->end};
    // A forced recovery has undone what the reader has seen, or the shard has dropped the stream.
    if (iterator.from && *iterator.from > end) return trimmed_data();
    if (page.next >= end) return std::optional<ShardIterator>();
  }
  iterator.from = page.next;
  return std::optional(std::move(iterator));
}

ApiError stream_shard_not_found() {
  return not_found("Requested resource not found: Shard does not exist");
}

ApiError trimmed_data() {
  return {"TrimmedDataAccessException",
          "The stream no longer has all records from this position on. TRIM_HORIZON starts at the "
          "oldest one that it has"};
}

}  // namespace ouro::api::ddb
