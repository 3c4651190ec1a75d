#include "strong/model/logged_tables.hpp"

#include "base/check.hpp"
#include "cluster/state/tables.hpp"

#include <algorithm>
#include <set>
#include <string_view>

namespace ouro::strong {

bool TablesRow::serves(std::uint64_t id) const {
  const auto found = by_id.find(id);
  return found != by_id.end() && !found->second.deleting;
}

std::set<std::uint64_t> TablesRow::streams() const {
  std::set<std::uint64_t> ids;
  for (const auto& [id, table] : by_id)
    if (table.stream.id != 0) ids.insert(table.stream.id);
  return ids;
}

TablesRow follow_tables(TablesRow row, const cluster::TableSet& declared) {
  if (declared.epoch < row.epoch) return row;
  row.epoch = declared.epoch;
  std::set<std::string_view> occupied;
  for (auto& [id, logged] : row.by_id) {
    const cluster::SharedTable table = cluster::find_table(&declared, logged.name);
    if (!logged.deleting && table && table->id == id &&
        table->phase != cluster::TablePhase::deleting)
      continue;
    logged.deleting = true;
    logged.ttl_index = 0;
    logged.stream = {};
    occupied.insert(logged.name);
  }
  for (const auto& [name, table] : declared.by_name) {
    if (table->phase == cluster::TablePhase::deleting || occupied.contains(name)) continue;
    LoggedTable& logged = row.by_id[table->id] = {name, table->ttl ? table->ttl->id : 0};
    if (const auto& stream = table->stream)
      logged.stream = {stream->id, stream->has_old_images(), stream->has_new_images()};
  }
  return row;
}

TableSurvey merge_surveys(const std::vector<TableSurvey>& shards) {
  check(!shards.empty());
  TableSurvey sum{shards.front().epoch, true};
  std::map<std::uint64_t, std::size_t> ready;
  for (const TableSurvey& shard : shards) {
    sum.epoch = std::min(sum.epoch, shard.epoch);
    sum.measured = sum.measured && shard.measured;
    for (const auto& [id, progress] : shard.by_id) {
      TableProgress& total = sum.by_id[id];
      total.ready = progress.ready && ++ready[id] == shards.size();
      total.contents.keys += progress.contents.keys;
      total.contents.bytes += progress.contents.bytes;
    }
  }
  return sum;
}

}  // namespace ouro::strong
