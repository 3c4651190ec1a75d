#include "engine/db/range_edits.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "base/text.hpp"
#include "engine/compaction/flush.hpp"
#include "engine/db/range_filter.hpp"
#include "engine/table/level_iterator.hpp"
#include "engine/table/merging_iterator.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::size_t step_bytes = std::size_t{1} << 20;

/// A job that keeps every version of every key: only compaction decides what is no longer needed.
TableJob::Plan plan_for(TableId id, unsigned level, std::uint64_t file_bytes) {
  TableJob::Plan plan;
  plan.table = id;
  plan.level = level;
  plan.file_bytes = file_bytes;
  return plan;
}

Status run(TableJob& job) {
  for (;;) {
    const auto done = job.step(step_bytes);
    if (!done) return done.error();
    if (*done) return {};
  }
}

/// Adds to `edit` the replacement of a file by its entries outside `ranges`, which overlap it.
Status cut_from_file(const TableStore& store, const TableReader& file,
                     std::span<const Range> ranges, VersionEdit& edit) {
  edit.removed.push_back(file.meta().number);
  if (covers(ranges.front(), file.meta())) return {};
  const auto rest = without_ranges(file.iterator(past_cache), ranges);
  // One file stays one file, for a run of level 0 must.
  TableJob::Plan plan = plan_for(file.meta().table, file.meta().level, 0);
  auto replaced = replaced_with(store, file);
  if (!replaced) return replaced.error();
  plan.replaced = std::move(*replaced);
  TableJob job(store, std::move(plan), *rest);
  if (Status done = run(job); !done) return done;
  for (FileMeta& written : job.take_files()) edit.added.push_back(std::move(written));
  return {};
}

/// True also if a block cannot be read. The rewrite then skips that block or reports the error.
bool has_key_in(const TableReader& file, std::span<const Range> ranges) {
  const auto entries = file.iterator(past_cache);
  return std::ranges::any_of(ranges, [&entries](const Range& range) {
    entries->seek(range.start, sequence_max);
    return entries->valid() ? contains(range, entries->entry().key) : !entries->status();
  });
}

/// For messages: keys may be of any bytes and long.
std::string readable(std::string_view key) {
  constexpr std::size_t shown_max = 40;
  std::string text = "\"";
  for (const char c : key.substr(0, shown_max)) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte > ' ' && byte < 0x7f && c != '\\' && c != '"')
      text += c;
    else
      text += "\\x" + to_hex({&c, 1});
  }
  return text + (key.size() > shown_max ? "...\"" : "\"");
}

}  // namespace

Result<VersionEdit> edit_for_drop(const TableStore& store, const Version& version,
                                  const RangeDrop& drop) {
  VersionEdit edit;
  for (unsigned level = 0; level < level_count; ++level)
    for (const TableFile& file : version.level(drop.table, level).files) {
      const FileMeta& meta = file->meta();
      if (!overlaps(meta, drop.range) || meta.min_sequence > drop.last) continue;
      if (Status rewritten = cut_from_file(store, *file, {&drop.range, 1}, edit); !rewritten) {
        remove_tables(store, edit);
        return rewritten.error();
      }
    }
  return edit;
}

Result<VersionEdit> edit_for_purge(const TableStore& store, const Version& version,
                                   const FilePurge& purge) {
  VersionEdit edit;
  for (unsigned level = level_count; level-- > 0;) {
    const std::vector<TableFile>& files = version.level(purge.table, level).files;
    for (std::size_t i = files.size(); i-- > 0;) {
      const TableReader& file = *files[i];
      const std::span<const Range> within = ranges_within(file.meta(), purge.ranges);
      if (within.empty() || purge.clean_files.contains(file.meta().number)) continue;
      if (!has_key_in(file, within)) {
        purge.clean_files.insert(file.meta().number);
        continue;
      }
      if (Status cut = cut_from_file(store, file, within, edit); !cut) return cut.error();
      for (const FileMeta& written : edit.added) purge.clean_files.insert(written.number);
      return edit;
    }
  }
  return edit;
}

// Not even a removal may be there: it would hide what is older, and what is taken in is.
Status check_unused(const ReadState& state, TableId id, const Range& range) {
  const auto entries = merge(sources_of(state, id, range, past_cache));
  entries->seek(range.start, sequence_max);
  if (!entries->valid()) return entries->status();
  const std::string_view key = entries->entry().key;
  if (!contains(range, key)) return {};
  return Error{ErrorCode::exists, "the table holds " + readable(key) + " already"};
}

Status check_unused(const ReadState& state, TableId id, const OpenedExport& source) {
  const std::string& smallest = source.tables().front()->meta().smallest;
  const std::string& largest = source.tables().back()->meta().largest;
  // One key longer than the last: the range's end is exclusive.
  Status unused = check_unused(state, id, Range{smallest, largest + '\0'});
  if (unused || unused.error().code != ErrorCode::exists) return unused;
  return Error{ErrorCode::exists, source.directory() + ": its keys range from " +
                                      readable(smallest) + " to " + readable(largest) + ", where " +
                                      unused.error().message + "; drop that range first"};
}

Status load_export(const OpenedExport& source, LoadedFiles& files) {
  LevelIterator entries(source.tables(), past_cache);
  for (entries.seek_to_first(); entries.valid(); entries.next()) {
    const Entry entry = entries.entry();
    if (entry.kind != EntryKind::put) break;
    if (Status added = files.add(entry.key, entry.value); !added) return added;
  }
  if (!entries.status()) return entries.status();
  // A read error must never pass for the end of a file.
  if (files.entries() != source.totals().entries)
    return Error{ErrorCode::corruption,
                 source.directory() + ": " + std::to_string(files.entries()) +
                     " entries were read instead of " + std::to_string(source.totals().entries) +
                     "; export again"};
  return files.finish();
}

// Files of a level must not overlap, so one with keys on both sides of the load is cut in two.
// As nothing lies in the load's range, there is at most one.
Result<VersionEdit> edit_for_load(const TableStore& store, const Version& version,
                                  LoadedFiles& files) {
  constexpr unsigned level = level_count - 1;
  VersionEdit edit;
  for (const TableFile& file : version.level(files.table(), level).files) {
    if (!overlaps(file->meta(), files.smallest(), files.largest())) continue;
    check(edit.removed.empty());
    TableJob::Plan plan = plan_for(files.table(), level, 0);
    plan.cuts = {files.smallest()};
    auto replaced = replaced_with(store, *file);
    if (!replaced) return replaced.error();
    plan.replaced = std::move(*replaced);
    const auto entries = file->iterator(past_cache);
    TableJob job(store, std::move(plan), *entries);
    if (Status done = run(job); !done) return done.error();
    if (job.entries_read() != file->meta().entries)
      return Error{ErrorCode::corruption,
                   file->path() + ": entries are missing; verify the database"};
    edit = {job.take_files(), {file->meta().number}};
  }
  for (FileMeta& loaded : files.take_files()) edit.added.push_back(std::move(loaded));
  return edit;
}

DbIdentity export_identity(const DbIdentity& database, const std::string& directory,
                           std::uint64_t number) {
  const std::string_view source(database.data(), database.size());
  std::string bytes;
  put_fixed(bytes, hash64(directory, hash64(source, number)));
  put_fixed(bytes, hash64(source));
  DbIdentity identity{};
  bytes.copy(identity.data(), identity.size());
  return identity;
}

}  // namespace ouro::engine
