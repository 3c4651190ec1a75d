// Beginning and ending the streams of tables.
#include "base/hash.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/tables.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

std::uint64_t stream_id_of(const TableDefinition& table) {
  return table.stream ? table.stream->id : 0;
}

SharedTable ended_stream_of(const TableDefinition& table, Epoch epoch, std::uint64_t now_ms) {
  TableDefinition ended{
      .name = table.name, .id = table.id, .epoch = epoch, .key = table.key, .stream = table.stream};
  ended.stream->ended_ms = std::max(now_ms, table.stream->created_ms);
  return std::make_shared<const TableDefinition>(std::move(ended));
}

void begin_stream(TableDefinition& table, const TableSet& tables, const StrongBucket& shards,
                  std::uint64_t now_ms) {
  // The label is part of the ARN, so it must be new whatever the clock says.
  std::uint64_t label = std::max(now_ms, table.latest_stream_ms + 1);
  for (const SharedTable& ended : tables.ended_streams)
    if (ended->name == table.name) label = std::max(label, ended->stream->created_ms + 1);
  const unsigned depth = depth_for(shards.count()) - (shards.is_growing() ? 1 : 0);
  table.stream = TableStream{table.stream->id, table.stream->view, label, depth, 0, shards.era};
  table.latest_stream_ms = label;
}

/// Drops the cluster's oldest ended stream if there is one too many.
void limit_ended_streams(State& state) {
  std::size_t count = 0;
  std::pair<Epoch, std::string> oldest{state.epoch + 1, ""};
  for (const auto& [name, tables] : state.tables) {
    count += tables->ended_streams.size();
    if (!tables->ended_streams.empty() && tables->ended_streams.front()->epoch < oldest.first)
      oldest = {tables->ended_streams.front()->epoch, name};
  }
  if (count <= TableLimits::ended_streams) return;
  TableSet rest = *state.tables.at(oldest.second);
  rest.epoch = state.epoch;
  rest.ended_streams.erase(rest.ended_streams.begin());
  state.tables[oldest.second] = std::make_shared<const TableSet>(std::move(rest));
}

}  // namespace

void install_table(State& state, const std::string& bucket, TableDefinition table,
                   const Origin& origin) {
  const std::uint64_t now_ms = origin.wall_us / 1000;
  TableSet tables = state.tables.contains(bucket) ? *state.tables.at(bucket) : TableSet();
  tables.epoch = table.epoch = state.epoch;
  std::erase_if(tables.ended_streams,
                [now_ms](const SharedTable& ended) { return has_expired(*ended->stream, now_ms); });
  if (table.phase == TablePhase::deleting) table.stream.reset();
  SharedTable& stored = tables.by_name[table.name];
  if ((stored ? stream_id_of(*stored) : 0) != stream_id_of(table)) {
    if (stored && stored->stream)
      tables.ended_streams.push_back(ended_stream_of(*stored, state.epoch, now_ms));
    if (table.stream) begin_stream(table, tables, state.strong.at(bucket), now_ms);
    table.stream_pending = true;
  }
  stored = std::make_shared<const TableDefinition>(std::move(table));
  state.tables[bucket] = std::make_shared<const TableSet>(std::move(tables));
  limit_ended_streams(state);
}

void restart_streams(State& state, const std::string& bucket, const Origin& origin) {
  if (!state.tables.contains(bucket)) return;
  const std::shared_ptr<const TableSet> before = state.tables.at(bucket);
  for (const auto& [name, table] : before->by_name) {
    if (!table->stream) continue;
    TableDefinition next = *table;
    next.stream->id = hash64(name, table->stream->id + state.epoch) | 1U;
    install_table(state, bucket, std::move(next), origin);
  }
}

}  // namespace ouro::cluster::apply_parts
