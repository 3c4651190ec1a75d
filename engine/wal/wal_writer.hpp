// How frames get into a log, and what is known to be durable of it.
#pragma once

#include "base/file_system.hpp"
#include "engine/wal/log_frame.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace ouro::engine {

/// Appends frames to a new log file. A log of an earlier run is never opened for writing: what is
/// behind its last valid frame is not known. For one thread at a time.
class LogWriter {
 public:
  /// Creates the file, writes and syncs its header, and syncs the directory: afterwards other files
  /// may refer to it.
  static Result<std::unique_ptr<LogWriter>> create(FileSystem& files, const std::string& path,
                                                   const LogHeader& header);

  /// Appends the frame that was begun in `buffer` with begin_frame(), made smaller by `packer` if
  /// there is one; `frame.synced_upto` is filled in. After an error the file's tail is unknown and
  /// nothing may be appended any more.
  Status append(std::string& buffer, LogFrame frame, FramePacker* packer = nullptr);
  /// Appends a frame that only tells what is durable, unless the last one told all of it. With it,
  /// damage to what was synced last is not taken for a torn tail. It need not be durable itself.
  Status tell_synced();

  /// From now on, disk space is allocated at most so far ahead of the frames, or 64 KiB if that is
  /// more.
  void limit_preallocation(std::uint64_t bytes) noexcept { preallocation_max_ = bytes; }

  /// Makes all appended frames durable. After an error nothing is known of those that were not yet,
  /// and a later success proves nothing.
  Status sync();

  const LogHeader& header() const noexcept { return header_; }
  const std::string& path() const noexcept { return path_; }
  /// Where the last whole frame ends.
  std::uint64_t end() const noexcept { return end_; }
  /// Up to where the log is known to be durable.
  std::uint64_t synced() const noexcept { return synced_; }
  /// Whether all frames are that hold something.
  bool is_durable() const noexcept { return synced_ >= content_end_; }

 private:
  LogWriter(std::unique_ptr<WritableFile> file, std::string path, const LogHeader& header)
      : file_(std::move(file)), path_(std::move(path)), header_(header) {}

  void reserve(std::uint64_t end);

  std::unique_ptr<WritableFile> file_;
  std::string path_;
  LogHeader header_;
  std::uint64_t reserved_ = 0;
  std::uint64_t preallocation_max_ = UINT64_MAX;
  std::uint64_t end_ = log_header_size;
  std::uint64_t content_end_ = log_header_size;  // without the pads at the end
  std::uint64_t synced_ = log_header_size;
  std::uint64_t told_ = log_header_size;  // what the last frame says of synced_
};

}  // namespace ouro::engine
