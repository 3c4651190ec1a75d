#include "api/dynamodb/tables/table_lifecycle.hpp"

#include <algorithm>

namespace ouro::api::ddb {

void assign_ids(cluster::TableDefinition& table, Random& random) {
  const auto assign = [&random](std::uint64_t& id) {
    if (id == 0) id = random.next() | 1U;
  };
  assign(table.id);
  for (cluster::TableIndex& index : table.indexes) assign(index.id);
  if (table.ttl) assign(table.ttl->id);
  if (table.stream) assign(table.stream->id);
}

cluster::TableDefinition as_new_table(cluster::TableDefinition table) {
  table.id = table.epoch = table.request = 0;
  table.phase = cluster::TablePhase::creating;
  for (cluster::TableIndex& index : table.indexes) {
    index.id = 0;
    index.ready = false;
  }
  if (table.ttl) table.ttl->id = 0;
  if (table.stream) table.stream = cluster::TableStream{.view = table.stream->view};
  table.latest_stream_ms = 0;
  table.stream_pending = false;
  return table;
}

bool is_settled(const cluster::TableDefinition& table) {
  return table.phase == cluster::TablePhase::active && !table.stream_pending &&
         std::ranges::all_of(table.indexes, &cluster::TableIndex::ready);
}

std::optional<cluster::TableDefinition> with_progress(cluster::TableDefinition table,
                                                      const strong::TableSurvey& survey) {
  if (table.phase == cluster::TablePhase::deleting) {
    // A shard that is behind may lack the table only because it has yet to log its creation.
    if (survey.epoch >= table.epoch && !survey.by_id.contains(table.id)) return std::nullopt;
    return table;
  }
  const auto is_ready = [&survey](const cluster::TableIndex& index) {
    return index.ready || survey.of(index.id).ready;
  };
  if (table.phase == cluster::TablePhase::creating &&
      !(survey.of(table.id).ready && std::ranges::all_of(table.indexes, is_ready)))
    return table;
  table.phase = cluster::TablePhase::active;
  if (survey.epoch >= table.epoch) table.stream_pending = false;
  for (cluster::TableIndex& index : table.indexes) index.ready = is_ready(index);
  return table;
}

}  // namespace ouro::api::ddb
