// Whether a database accepts writes, and which error suspended or ended them.
//
// After a failed append or sync nothing is known about the tail of that file. The memtables and the
// manifest state in memory hold exactly what was acknowledged, so Maintenance::resume() writes them
// to new files and abandons the old ones, as RocksDB's DB::Resume() does.
#pragma once

#include "base/counters.hpp"
#include "base/result.hpp"
#include "engine/db/db_config.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

namespace ouro::engine {

/// True for a full disk or file table. These conditions can end without a restart.
inline bool is_transient(const Error& error) {
  return error.code == ErrorCode::no_space || error.code == ErrorCode::busy;
}

/// Owns the failure lock. Thread-safe, and does no I/O.
class ErrorHandler {
 public:
  /// `release_commits` is called when a suspension becomes final, possibly under the failure lock.
  /// It must schedule the job that fails the waiting commits.
  ErrorHandler(const DbConfig& config, std::function<void()> release_commits)
      : config_(config), release_commits_(std::move(release_commits)) {}

  /// Writes have ended until the database is reopened.
  bool failed() const noexcept { return failed_.load(); }
  /// Writes are suspended until the log or the manifest has been replaced.
  bool is_broken(LogKind file) const noexcept {
    return (file == LogKind::wal ? log_broken_ : manifest_broken_).load();
  }
  /// The file must not be written, temporarily or permanently.
  bool is_unusable(LogKind file) const noexcept { return failed() || is_broken(file); }
  /// Writes are suspended or have ended.
  bool blocked() const noexcept {
    return is_unusable(LogKind::manifest) || is_broken(LogKind::wal);
  }

  /// The error that made the database blocked().
  Error cause() const;
  /// The error for a caller while blocked(): code closed if that is final, else that of the cause.
  Error closed() const;
  std::uint64_t suspensions() const noexcept { return suspensions_.value(); }

  /// Ends writes; the first cause is kept. Returns `error`.
  Error fail(const Error& error);
  /// Marks `file` as broken if resume() can recover from `cause`. Otherwise returns false.
  bool suspend(LogKind file, const Error& cause);
  /// Returns `cause`.
  Error suspend_or_fail(LogKind file, const Error& cause) {
    return suspend(file, cause) ? cause : fail(cause);
  }
  /// Ends the suspension that `file` caused.
  void mark_replaced(LogKind file) { broken_flag(file).store(false); }
  /// See Maintenance::stop_resuming().
  void stop_resuming();

  /// Records the outcome of a flush or compaction. A success clears the last error.
  void note_background_error(const Status& status);
  /// Appends the last such error, if there is one, in parentheses.
  void append_background_error(std::string& text) const;

 private:
  std::atomic<bool>& broken_flag(LogKind file) {
    return file == LogKind::wal ? log_broken_ : manifest_broken_;
  }

  const DbConfig& config_;
  const std::function<void()> release_commits_;
  Counter suspensions_;

  mutable std::mutex mutex_;
  // Set under mutex_, and read without it.
  std::atomic<bool> failed_{false};
  std::atomic<bool> log_broken_{false};       // cleared under the write lock
  std::atomic<bool> manifest_broken_{false};  // cleared under the manifest lock
  // Guarded by mutex_.
  bool may_resume_ = true;
  Error cause_{};
  std::string background_error_;
};

}  // namespace ouro::engine
