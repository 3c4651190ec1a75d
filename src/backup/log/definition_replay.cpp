#include "backup/log/definition_replay.hpp"

#include "backup/operations/bucket_types.hpp"

#include <algorithm>
#include <utility>

namespace ouro::backup {

DefinitionReplay::DefinitionReplay(BucketInfo base, WallTime base_time, WallTime time)
    : before_(std::move(base)),
      before_time_(base_time),
      time_(time),
      has_tables_(holds_tables(before_)) {}

Status DefinitionReplay::add(const LoggedDefinition& definition) {
  Result<BucketInfo> bucket = decode_definition(definition.bytes);
  if (!bucket) return bucket.error();
  if (after_) return {};
  if (definition.time > time_) {
    after_ = *std::move(bucket);
  } else {
    before_ = *std::move(bucket);
    before_time_ = definition.time;
  }
  return {};
}

void DefinitionReplay::add(const BackupChange& change) {
  if (!has_tables_ || change.key.starts_with('!')) return;  // a transaction's token
  LastChanges& last = tables_[std::string(change.key.substr(0, change.key.find('/')))];
  if (change.purged) last.purge = std::max(last.purge, change.stamp);
  if (!change.record.empty()) last.put = std::max(last.put, change.stamp);
}

DefinitionReplay::LastChanges DefinitionReplay::last_changes(const SavedTable& table) const {
  const auto found = tables_.find(table.name);
  return found == tables_.end() ? LastChanges() : found->second;
}

BucketInfo DefinitionReplay::result() const {
  BucketInfo bucket = before_;
  if (!after_) return bucket;
  std::erase_if(bucket.tables, [this](const SavedTable& table) {
    return last_changes(table).purge > before_time_ &&
           std::ranges::count(after_->tables, table.id, &SavedTable::id) == 0;
  });
  for (const SavedTable& table : after_->tables) {
    const LastChanges last = last_changes(table);
    if (last.put > last.purge &&
        std::ranges::count(bucket.tables, table.name, &SavedTable::name) == 0)
      bucket.tables.push_back(table);
  }
  std::ranges::sort(bucket.tables, {}, &SavedTable::name);
  return bucket;
}

}  // namespace ouro::backup
