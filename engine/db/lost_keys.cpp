#include "engine/lost_keys.hpp"

#include "engine/compaction/garbage.hpp"
#include "engine/db/db_impl.hpp"
#include "engine/db/range_edits.hpp"
#include "engine/db/range_filter.hpp"
#include "engine/table/readable_entries.hpp"

namespace ouro::engine {

bool is_lost(Db& db, const Damage& damage, std::string_view key) {
  if (!damage.lost || !contains(*damage.lost, key)) return false;
  const DbImpl::PinnedTable table = dynamic_cast<DbImpl&>(db).pin(damage.table);
  if (is_in_memtable(*table.state, table.id, {key, 0, EntryKind::put, {}}, sequence_max))
    return false;
  const Version& version = *table.state->version;
  const PointRead read(key, sequence_max, ReadMode::blocking);
  Candidates files;
  version.find_candidates(table.id, read, files);
  for (std::size_t i = 0; i < files.count(); ++i) {
    if (!files[i].may_contain(key, read.hash)) continue;
    const auto entries = files[i].iterator(past_cache);
    entries->seek(key, sequence_max);
    if (!entries->status() &&
        (files[i].meta().number == damage.file || uses_value_file(files[i].meta(), damage.file)))
      return true;
    if (!entries->valid() || entries->entry().key != key) continue;
    if (entries->entry().kind != EntryKind::separated) return false;
    const ValuePointer value = value_pointer(entries->entry().value);
    return value.file == damage.file &&
           !version.value_files().at(value.file).file->read(value, {}, ReadMode::blocking);
  }
  return false;
}

Result<std::optional<std::string>> find_lost_key(
    Db& db, const Damage& damage, const std::function<bool(std::string_view)>& wanted) {
  const DbImpl::PinnedTable table = dynamic_cast<DbImpl&>(db).pin(damage.table);
  for (const TableFile& file : table.state->version->files()) {
    if (file->meta().table != table.id || !overlaps(file->meta(), *damage.lost)) continue;
    ReadableEntries entries(file);
    entries.seek(damage.lost->start, sequence_max);
    for (; entries.valid() && contains(*damage.lost, entries.entry().key); entries.next()) {
      const Entry entry = entries.entry();
      if (entry.kind != EntryKind::remove && wanted(entry.key) && is_lost(db, damage, entry.key))
        return std::optional<std::string>(entry.key);
    }
    if (Status read = entries.status(); !read) return read.error();
  }
  return std::optional<std::string>();
}

}  // namespace ouro::engine
