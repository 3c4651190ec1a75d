#include "strong/model/log/stream_table.hpp"

#include "cluster/state/tables.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::strong {
namespace {

RowChange put_stream(const StreamRow& row) {
  return put_row(row_key(RowKind::stream, row.stream.id), row);
}

}  // namespace

void StreamTable::restore(StreamRow row) {
  const std::uint64_t id = row.stream.id;
  if (!row.spans.back().end) open_[row.table] = id;
  rows_[id] = std::move(row);
}

const StreamRow* StreamTable::find(std::uint64_t id) const {
  const auto found = rows_.find(id);
  return found == rows_.end() ? nullptr : &found->second;
}

// The keys of transactions' tokens begin with '!', which no table's name does.
const LoggedStream* StreamTable::stream_of(std::string_view key) const {
  if (open_.empty()) return nullptr;
  const auto found = open_.find(key.substr(0, key.find('/')));
  return found == open_.end() ? nullptr : &rows_.at(found->second).stream;
}

void StreamTable::follow(const TablesRow& tables, const StreamSpan& next, RowChanges& changes) {
  epoch_ = tables.epoch;
  const std::set<std::uint64_t> wanted = tables.streams();
  std::erase_if(open_, [&](const auto& open) {
    if (wanted.contains(open.second)) return false;
    StreamRow& row = rows_.at(open.second);
    row.spans.back().end = next.first;
    changes.push_back(put_stream(row));
    return true;
  });
  for (const auto& [id, table] : tables.by_id) {
    if (table.stream.id == 0 || rows_.contains(table.stream.id)) continue;
    StreamRow row{table.stream, table.name, {next}};
    changes.push_back(put_stream(row));
    restore(std::move(row));
  }
  split(next, changes);  // a forced recovery can raise the depth without a marker
}

void StreamTable::split(const StreamSpan& next, RowChanges& changes) {
  for (const auto& [table, id] : open_) {
    StreamRow& row = rows_.at(id);
    if (row.spans.back().depth >= next.depth) continue;
    row.spans.back().end = next.first;
    row.spans.push_back(next);
    changes.push_back(put_stream(row));
  }
}

bool StreamTable::trim(std::uint64_t id, StreamPosition record) {
  const auto found = rows_.find(id);
  if (found == rows_.end()) return false;
  for (StreamSpan& span : found->second.spans)
    if (record.position >= span.first && (!span.end || record.position < *span.end))
      span.retained = std::max(span.retained, StreamPosition{record.position, record.index + 1});
  return true;
}

void StreamTable::save(std::uint64_t id, RowChanges& changes) const {
  changes.push_back(put_stream(rows_.at(id)));
}

void StreamTable::forget(const cluster::TableSet& declared, RowChanges& changes) {
  std::set<std::uint64_t> readable;
  for (const cluster::SharedTable& ended : declared.ended_streams)
    if (const auto& stream = ended->stream) readable.insert(stream->id);
  std::erase_if(rows_, [&](const auto& entry) {
    if (!entry.second.spans.back().end || readable.contains(entry.first)) return false;
    changes.push_back(delete_row(row_key(RowKind::stream, entry.first)));
    return true;
  });
}

}  // namespace ouro::strong
