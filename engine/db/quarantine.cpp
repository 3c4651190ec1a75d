#include "engine/db/quarantine.hpp"

#include "engine/compaction/flush.hpp"
#include "engine/db/range_edits.hpp"
#include "engine/table/readable_entries.hpp"
#include "engine/value/value_scanner.hpp"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace ouro::engine {
namespace {

constexpr std::size_t quarantined_files_kept = 8;

// Distinguishes bad blocks from a device or mount that is temporarily unavailable.
Status check_file_reachable(const TableReader& file) {
  const auto properties = file.replaced();
  if (properties || properties.error().code == ErrorCode::corruption) return {};
  return properties.error();
}

Status check_file_reachable(const ValueFile& file) {
  Status frame = file.check_frame();
  return frame || frame.error().code == ErrorCode::corruption ? Status() : frame;
}

/// The result of reading the entry's value, if it is in `file`.
Status check_value(ValueScanner& values, const Entry& entry, const ValueFile& file) {
  if (entry.kind != EntryKind::separated) return {};
  const ValuePointer pointer = value_pointer(entry.value);
  if (pointer.file != file.number()) return {};
  const auto value = values.read(pointer);
  return value ? Status() : Status(value.error());
}

// An unreadable value that is not expendable is kept, and so fails the job.
Result<std::vector<FileMeta>> evacuate(const TableStore& store, const TableReader& table,
                                       std::uint64_t number, const Expendable& expendable) {
  const auto file = ValueFile::open(store, number);
  if (!file) return file.error();
  ValueScanner values(store);
  TableJob::Plan plan;
  plan.table = table.meta().table;
  plan.level = table.meta().level;
  plan.relocate = {number};
  plan.shadowed = [&](const Entry& entry) {
    if (entry.kind != EntryKind::separated || !expendable(entry)) return false;
    const Status read = check_value(values, entry, **file);
    return !read && indicates_damage(read.error());
  };
  if (auto replaced = replaced_with(store, table)) plan.replaced = std::move(*replaced);
  const auto entries = table.iterator(past_cache);
  TableJob job(store, std::move(plan), *entries);
  const auto done = job.step(std::numeric_limits<std::size_t>::max());
  if (Status reachable = check_file_reachable(**file); !reachable) return reachable.error();
  // The device responds, so the damage has grown and must be assessed again.
  if (!done && done.error().code == ErrorCode::io)
    return Error{ErrorCode::corruption, done.error().message};
  if (!done) return done.error();
  return job.take_files();
}

bool lies_within(const std::optional<Range>& found, const std::optional<Range>& expected) {
  return !found || (expected && expected->start <= found->start && found->end <= expected->end);
}

// The names are zero-padded file numbers, so the listing begins with the oldest.
Status link_into_quarantine(FileSystem& files, const std::string& path) {
  const std::string database = directory_of(path);
  const std::string directory = database + "/" + quarantine_directory;
  if (Status created = files.create_directory(directory); !created) return created;
  if (Status synced = files.sync_directory(database); !synced) return synced;
  const std::string target = directory + path.substr(database.size());
  if (!files.exists(target)) {
    const auto names = files.list(directory);
    if (!names) return names.error();
    for (std::size_t i = 0; i + quarantined_files_kept <= names->size(); ++i)
      static_cast<void>(files.remove(directory + "/" + (*names)[i]));
    if (Status linked = files.link(path, target); !linked) return linked;
  }
  return files.sync_directory(directory);
}

}  // namespace

Result<std::optional<Range>> find_lost_range(const TableFile& file) {
  if (Status reachable = check_file_reachable(*file); !reachable) return reachable.error();
  ReadableEntries entries(file);
  for (entries.seek_to_first(); entries.valid();) entries.next();
  if (Status read = entries.status(); !read) return read.error();
  if (Status reachable = check_file_reachable(*file); !reachable) return reachable.error();
  return entries.lost();
}

// The copy keeps the level and all versions, so the invariants of the level still hold.
Result<VersionEdit> edit_for_quarantine(const TableStore& store, const TableFile& file,
                                        const Damage& damage) {
  if (Status kept = link_into_quarantine(store.files, file->path()); !kept) return kept.error();
  ReadableEntries entries(file);
  TableJob::Plan plan;
  plan.table = file->meta().table;
  plan.level = file->meta().level;
  if (auto replaced = replaced_with(store, *file)) plan.replaced = std::move(*replaced);
  TableJob job(store, std::move(plan), entries);
  const auto done = job.step(std::numeric_limits<std::size_t>::max());
  if (!done) return done.error();
  if (!lies_within(entries.lost(), damage.lost))
    return Error{ErrorCode::corruption, file->path() + ": more blocks have become unreadable"};
  if (Status reachable = check_file_reachable(*file); !reachable) return reachable.error();
  return VersionEdit{job.take_files(), {file->meta().number}};
}

Result<UnreadableValues> find_unreadable_values(const TableStore& store, const Version& version,
                                                const ValueFile& file) {
  if (Status reachable = check_file_reachable(file); !reachable) return reachable.error();
  UnreadableValues lost;
  ValueScanner values(store);
  for (const TableFile& table : version.users_of(file.number())) {
    ReadableEntries entries(table);
    for (entries.seek_to_first(); entries.valid(); entries.next()) {
      const Status read = check_value(values, entries.entry(), file);
      if (read) continue;
      if (!indicates_damage(read.error())) return read.error();
      lost.emplace(value_pointer(entries.entry().value).offset, entries.entry().key);
    }
    if (Status read = entries.status(); !read) return read.error();
  }
  if (Status reachable = check_file_reachable(file); !reachable) return reachable.error();
  return lost;
}

std::optional<Range> range_around(const UnreadableValues& values) {
  if (values.empty()) return std::nullopt;
  const auto [first, last] =
      std::ranges::minmax_element(values, {}, &UnreadableValues::value_type::second);
  return Range{first->second, last->second + '\0'};
}

Result<VersionEdit> edit_for_value_quarantine(const TableStore& store, const Version& version,
                                              std::uint64_t number, const Expendable& expendable) {
  const std::string& path = version.value_files().at(number).file->path();
  if (Status kept = link_into_quarantine(store.files, path); !kept) return kept.error();
  VersionEdit edit;
  for (const TableFile& table : version.users_of(number)) {
    Result<std::vector<FileMeta>> moved = evacuate(store, *table, number, expendable);
    if (!moved) {
      remove_tables(store, edit);
      return moved.error();
    }
    edit.removed.push_back(table->meta().number);
    for (FileMeta& written : *moved) edit.added.push_back(std::move(written));
  }
  return edit;
}

}  // namespace ouro::engine
