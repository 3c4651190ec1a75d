// The files of a bulk load or an ingest, until they are installed.
#pragma once

#include "base/result.hpp"
#include "engine/compaction/table_job.hpp"
#include "engine/db/db_state.hpp"
#include "engine/db/disk_space.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::engine {

/// Writes ascending entries as files of the last level, and charges them to the disk space and the
/// memory budget. For one thread at a time. Borrows its arguments until abandon().
class LoadedFiles {
 public:
  /// `table` is the id on disk.
  LoadedFiles(const TableStore& store, DbState& state, DiskSpace& space, TableId table);
  ~LoadedFiles() { abandon(); }
  LoadedFiles(const LoadedFiles&) = delete;
  LoadedFiles& operator=(const LoadedFiles&) = delete;

  /// See BulkLoad.
  Status add(std::string_view key, std::string_view value);
  bool is_due() const { return bytes_ >= file_bytes_; }
  /// Completes and syncs the files.
  Status finish() { return written_ ? job_->finish() : written_; }
  /// After finish(). The files are the caller's now.
  std::vector<FileMeta> take_files() { return job_->take_files(); }
  /// Removes the files that were not taken. Only destruction may follow.
  void abandon();

  TableId table() const { return table_; }
  std::uint64_t entries() const { return job_->entries_read(); }
  const std::string& smallest() const { return smallest_; }
  const std::string& largest() const { return largest_; }

 private:
  DbState& state_;
  DiskSpace& space_;
  const TableId table_;
  const std::size_t file_bytes_;
  const std::size_t memory_;
  std::optional<TableJob> job_;
  Status written_;  // an error of the job is final
  std::string smallest_, largest_;
  std::uint64_t bytes_ = 0;
};

}  // namespace ouro::engine
