// How does a node write its log? One line for each event, on standard error.
//
// A message is logfmt. Its author quotes free text with {:?} and names with log_value(), so that
// they cannot start another field. The formatter escapes whatever else could start another line or
// control a terminal.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ouro::server {

/// Starts the process's log, which never blocks its callers, and ignores SIGPIPE.
/// `level` and `format` are values of the settings of that name.
void start_log(const std::string& level, const std::string& format);
/// The same for a log that runs.
void change_log(const std::string& level, const std::string& format);

// These need start_log() first.

/// Writes a line to standard output, without blocking.
void print_status(const std::string& line);
/// Writes complete lines to standard output, and waits for that for at most five seconds. Lines
/// that have timed out may still appear later.
Status print_audit_records(std::string_view lines);
/// Writes "error: `what`" to standard error, behind the log lines so far and without blocking.
void print_fatal(const std::string& what);
/// Waits for queued lines to be written, for at most two seconds per stream.
void flush_log();
/// Lines lost because the reader of standard error stalled or exited.
std::uint64_t log_lines_dropped();

/// A printable line of logfmt as a JSON object's members without the braces. Escapes in the values
/// are translated. What is not a pair is part of "msg".
std::string json_members(std::string_view pairs);

/// Keeps one event that happens all the time from filling the disk.
class LogLimit {
 public:
  using Time = std::chrono::system_clock::time_point;
  static constexpr unsigned lines = 20;  ///< Of one event within `window`.
  static constexpr std::chrono::seconds window{10};

  /// False if a line shall not be written. `left_out` tells with the first line of a window how
  /// many were not since the last.
  bool admit(std::string_view line, Time now, std::uint64_t& left_out);

 private:
  struct Event {
    Time since;
    unsigned written = 0;
    std::uint64_t left_out = 0;
  };
  std::map<std::string, Event, std::less<>> events_;
};

}  // namespace ouro::server
