// A bounded, rotated series of files of JSON lines.
#pragma once

#include "base/counters.hpp"
#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "runtime/clock.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace ouro::security {

/// Writes DIRECTORY/NAME-00000001.jsonl and its successors on a lane, and deletes the oldest to
/// stay within its size. Every run begins a new file, at its first record.
///
/// Any thread may append, and never waits for the disk. Records that find the queue full or the
/// disk failing are dropped and counted, and a record of that count follows when writing resumes.
/// The lane must be destroyed before the log.
class AuditLog {
 public:
  static constexpr std::size_t queue_bytes_max = std::size_t{1} << 20;
  static constexpr std::size_t files_max = 1000;

  struct Options {
    std::string directory;
    std::string name;
    bool sync = false;  ///< Make each write durable.
  };
  AuditLog(FileSystem& files, Lane& lane, Options options);

  /// The size of all files together. A file is closed at an eighth of it.
  void set_limit(std::uint64_t bytes) { bytes_max_ = bytes; }

  /// `line` is a JSON object and a line feed.
  void append(std::string_view line, WallTime now);

  std::uint64_t written() const { return written_.value(); }
  std::uint64_t dropped() const { return dropped_.value(); }
  /// Why the last write failed; empty if it succeeded.
  std::string problem() const;
  /// Whether the lane has yet to finish writing.
  bool busy() const;

 private:
  struct Segment {
    std::uint64_t number = 0;
    std::uint64_t bytes = 0;
  };

  void drain();
  Status write(std::string_view& lines);
  Status find_segments();
  Status begin_segment();
  Status make_room(std::uint64_t bytes);
  std::string path_of(std::uint64_t number) const;

  FileSystem& files_;
  Lane& lane_;
  const Options options_;
  std::atomic<std::uint64_t> bytes_max_{std::uint64_t{128} << 20};
  Counter written_, dropped_;

  mutable std::mutex mutex_;
  std::string queue_;
  WallTime newest_ = 0;
  std::uint64_t unreported_ = 0;  // dropped, and not yet mentioned in a file
  std::string problem_;
  bool posted_ = false;

  // On the lane only:
  std::deque<Segment> segments_;  // the oldest first
  std::unique_ptr<WritableFile> file_;
};

}  // namespace ouro::security
