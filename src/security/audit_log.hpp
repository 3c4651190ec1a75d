// A queue of JSON lines, written to a bounded series of files or to a stream.
#pragma once

#include "base/counters.hpp"
#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "runtime/clock.hpp"
#include "security/settings.hpp"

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
/// stay within its size. Every run begins a new file, at its first record, and so does a record
/// whose file was moved, deleted or truncated.
///
/// Any thread may append, and never waits for the disk. Records that find the queue full or the
/// destination failing are dropped and counted, and a record of that count follows when writing
/// resumes. The lane must be destroyed before the log.
class AuditLog {
 public:
  static constexpr std::size_t files_max = 1000;

  struct Options {
    std::string directory;
    std::string name;
    bool sync = false;  ///< Make each write durable.
    std::size_t queue_bytes_max = std::size_t{1} << 20;
    AuditStream stream{};  ///< If set, no files are written.
  };
  AuditLog(FileSystem& files, Lane& lane, Options options);

  /// The size of all files together. A file is closed at an eighth of it.
  void set_limit(std::uint64_t bytes) { bytes_max_ = bytes; }

  /// `line` is a JSON object and a line feed.
  void append(std::string_view line, WallTime now);
  /// Tries to write the count of dropped records without waiting for the next record. Success
  /// clears problem().
  void retry();
  /// Ends a write to a slow stream early, so that destroying the lane does not wait for it.
  void abandon() { abandoned_ = true; }

  const std::string& name() const { return options_.name; }
  std::uint64_t written() const { return written_.value(); }
  std::uint64_t dropped() const { return dropped_.value(); }
  /// The time of the newest record when the last one was dropped; 0 if none was.
  WallTime dropped_at() const { return dropped_at_; }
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
  Status write_stream(std::string_view& lines);
  Status write_files(std::string_view& lines);
  bool file_is_in_place() const;
  Status find_segments();
  Status begin_segment();
  Status make_room(std::uint64_t bytes);
  std::string path_of(std::uint64_t number) const;

  FileSystem& files_;
  Lane& lane_;
  const Options options_;
  std::atomic<std::uint64_t> bytes_max_{std::uint64_t{128} << 20};
  Counter written_, dropped_;
  std::atomic<WallTime> dropped_at_{0};
  std::atomic<bool> abandoned_{false};

  mutable std::mutex mutex_;
  std::string queue_;
  WallTime newest_ = 0;
  std::uint64_t unreported_ = 0;  // dropped, and not yet mentioned in a record
  std::string problem_;
  bool posted_ = false;

  // On the lane only:
  std::deque<Segment> segments_;  // the oldest first
  std::unique_ptr<WritableFile> file_;
  std::uint64_t last_written_ = 0;  // the number of the newest file that this run wrote to
};

}  // namespace ouro::security
