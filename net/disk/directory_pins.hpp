// The directories that a PosixFileSystem holds open, and the resolution of paths through them.
#pragma once

#include "base/file_system.hpp"
#include "net/disk/posix_file.hpp"

#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace ouro::net {

struct PinnedDirectory {
  std::string prefix;    ///< The path as it was given, without trailing slashes.
  std::string absolute;  ///< What a new process would open.
  FileDescriptor descriptor;
  bool is_file = false;  ///< Only verified; no path leads through it.
};

/// The arguments for openat(2) and its relatives. Keeps the descriptor open.
struct ResolvedPath {
  std::shared_ptr<const PinnedDirectory> pinned;  ///< Null outside of all pinned directories.
  std::string relative;                           ///< To base().
  std::string path;                               ///< As it was given, for messages.

  [[nodiscard]] int base() const;
  [[nodiscard]] const char* name() const { return relative.c_str(); }
  [[nodiscard]] Result<FileDescriptor> open(int flags) const;
};

/// Implements FileSystem::pin_directory() and verify_pins(). Thread-safe.
class DirectoryPins {
 public:
  Result<std::unique_ptr<FileLock>> pin(const std::string& path);
  /// While the result lives, verify() also fails if this file is deleted or replaced. For a lock
  /// file, that shows a directory that was emptied.
  Result<std::unique_ptr<FileLock>> watch_file(const std::string& path);
  Status verify() const;

  /// Relative to the innermost pinned directory that is or contains `path`.
  ResolvedPath resolve(const std::string& path) const;
  /// For calls that change the name itself: a pinned directory is found through its parent.
  ResolvedPath resolve_entry(const std::string& path) const;

 private:
  Result<std::unique_ptr<FileLock>> add(const std::string& path, bool is_file);
  std::vector<std::shared_ptr<const PinnedDirectory>> held() const;
  ResolvedPath resolve(const std::string& path, bool through_parent) const;

  mutable std::mutex mutex_;
  std::vector<std::weak_ptr<const PinnedDirectory>> pins_;  // oldest first
};

}  // namespace ouro::net
