#include "engine/compaction/flush.hpp"

#include "engine/common/file_names.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

namespace ouro::engine {
namespace {

/// A memtable's entries, counted and added up as they go by.
class Audited final : public EntryIterator {
 public:
  explicit Audited(std::unique_ptr<EntryIterator> entries) : entries_(std::move(entries)) {}

  void seek(std::string_view key, Sequence sequence) override { entries_->seek(key, sequence); }
  void seek_to_first() override { entries_->seek_to_first(); }
  void next() override {
    ++count_;
    digest_ += fingerprint(entries_->entry());
    entries_->next();
  }
  bool valid() const override { return entries_->valid(); }
  Entry entry() const override { return entries_->entry(); }
  Status status() const override { return entries_->status(); }

  std::uint64_t count() const { return count_; }
  std::uint64_t digest() const { return digest_; }

 private:
  const std::unique_ptr<EntryIterator> entries_;
  std::uint64_t count_ = 0, digest_ = 0;
};

}  // namespace

Status write_tables(const TableStore& store, const Memtable& memtable, const Retention& retention,
                    VersionEdit& edit) {
  VersionEdit written;
  std::uint64_t count = 0, digest = 0;
  for (std::size_t table = 0; table < store.options.tables.size(); ++table) {
    const auto id = static_cast<TableId>(table);
    if (!memtable.has_entries(id)) continue;
    Audited entries(memtable.iterator(id));
    auto file = build_table(store, id, entries, retention);
    if (!file) {
      remove_tables(store, written);
      return file.error();
    }
    if (*file) written.added.push_back(std::move(**file));
    count += entries.count();
    digest += entries.digest();
  }
  if (count != memtable.entries() || digest != memtable.digest()) {
    remove_tables(store, written);
    return Error{ErrorCode::corruption,
                 "memory corruption detected (" + std::to_string(count) + " of " +
                     std::to_string(memtable.entries()) +
                     " entries were read back, or some differ); the data is still in the "
                     "write-ahead log: test this machine's memory and restart"};
  }
  for (FileMeta& file : written.added) edit.added.push_back(std::move(file));
  return {};
}

void remove_tables(const TableStore& store, const VersionEdit& edit) {
  for (const FileMeta& file : edit.added) {
    // One that only changes its level is in use.
    if (std::find(edit.removed.begin(), edit.removed.end(), file.number) != edit.removed.end())
      continue;
    static_cast<void>(store.files.remove(table_path(store.directory, file.number)));
    for (const ValueFileUse& use : file.values)
      if (use.number > file.number)
        static_cast<void>(store.files.remove(value_path(store.directory, use.number)));
  }
}

}  // namespace ouro::engine
