#include "engine/db/quarantine.hpp"

#include "engine/compaction/flush.hpp"
#include "engine/table/readable_entries.hpp"

#include <limits>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::size_t quarantined_files_kept = 8;

// Distinguishes bad blocks from a device or mount that is temporarily unavailable.
Status check_file_reachable(const TableReader& file) {
  const auto properties = file.replaced();
  if (properties || properties.error().code == ErrorCode::corruption) return {};
  return properties.error();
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

}  // namespace ouro::engine
