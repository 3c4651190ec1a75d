// Open files on POSIX calls, and how the system's error numbers become Errors.
#pragma once

#include "base/file_system.hpp"
#include "net/disk/mapped_tail.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::net {

/// "write /data/1.wal: No space left on device", with the code that fits `number` (an errno).
Error system_error(int number, std::string_view operation, const std::string& path);

/// The file syncs of this process, and the time that they took. Any thread.
struct SyncTotals {
  std::atomic<std::uint64_t> count{0};
  std::atomic<std::uint64_t> microseconds{0};
};
SyncTotals& sync_totals();

/// Owns an open file descriptor.
class FileDescriptor {
 public:
  explicit FileDescriptor(int number) : number_(number) {}
  ~FileDescriptor();
  FileDescriptor(FileDescriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  FileDescriptor& operator=(FileDescriptor&&) = delete;

  int get() const noexcept { return number_; }
  /// Another owner closes it.
  void release() noexcept { number_ = -1; }

 private:
  int number_;
};

/// open(2) with close-on-exec, repeated when interrupted. New files get mode 0600.
Result<FileDescriptor> open_file(const std::string& path, int flags);
/// The same with openat(2). An error names `path`.
Result<FileDescriptor> open_file_at(int directory, const char* name, int flags,
                                    const std::string& path);

/// Where room was set aside and appends follow each other without a sync, they go through a mapping
/// of the file's end: a system call for each would take longer than all that leads to it.
///
/// Where small appends are synced, that room is filled with zeros ahead of them. A sync that
/// changes neither the length of the file nor its extents writes no metadata, which nearly halves
/// its time.
///
/// A file without such room, such as a table, goes to the disk as it grows, and append() waits for
/// each piece before it starts the next. A longer queue would delay reads and the syncs of the log.
class PosixWritableFile final : public WritableFile {
 public:
  PosixWritableFile(std::string path, FileDescriptor file)
      : path_(std::move(path)), file_(std::move(file)) {}
  ~PosixWritableFile() override;

  using WritableFile::append;
  Status append(std::span<const std::string_view> parts) override;
  Status sync() override;
  void reserve(std::uint64_t size) override;
  std::uint64_t size() const override { return size_; }

 private:
  Status write(std::span<const std::string_view> parts);
  void zero_ahead();
  void start_writeback();
  void set_in_writeback(bool active);

  const std::string path_;
  const FileDescriptor file_;
  std::uint64_t size_ = 0;
  std::uint64_t allocated_ = 0;     // up to here the file has its blocks
  std::uint64_t synced_ = 0;        // the size at the last sync
  std::uint64_t written_back_ = 0;  // up to here start_writeback() has handed it to the disk
  std::uint64_t zeroed_ = 0;        // up to here zero_ahead() may have extended the file
  unsigned small_syncs_ = 0;        // in a row
  unsigned unsynced_appends_ = 0;
  int writeback_error_ = 0;    // an errno that fails every later sync
  bool in_writeback_ = false;  // a piece may be in the disk's queue
  bool is_log_ = false;        // reserve() was called, if in vain: appends never wait for the disk
  MappedTail tail_;
};

class PosixRandomFile final : public RandomFile {
 public:
  PosixRandomFile(std::string path, FileDescriptor file, std::uint64_t size)
      : path_(std::move(path)), file_(std::move(file)), size_(size) {}

  Status read(std::uint64_t offset, std::span<char> into, ReadMode mode) const override;
  void read_ahead(std::uint64_t offset, std::uint64_t size) const override;
  std::uint64_t size() const override { return size_; }

 private:
  Error failure(int number, std::uint64_t offset) const;

  const std::string path_;
  const FileDescriptor file_;
  const std::uint64_t size_;
  /// Some file systems cannot read without waiting; they are asked once for each file.
  mutable std::atomic<bool> can_tell_cached_{true};
};

}  // namespace ouro::net
