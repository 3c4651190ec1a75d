// Writes to file systems that may support neither chmod nor the fsync of a directory, such as SMB
// and WebDAV mounts. PosixFileSystem requires both, because a node's data depends on them.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>

namespace ouro::net {

/// Makes the names in a directory durable. Succeeds if the file system has no such operation.
Status sync_directory_if_supported(const std::string& path);

/// Creates a directory and its parents with mode 0700, and syncs their names.
Status create_directories_without_chmod(const std::string& path);

/// Creates a file with mode 0600, or truncates it, and then writes and syncs its content.
Status write_file_without_chmod(const std::string& path, std::string_view bytes);

/// Atomic. Errors: exists if `to` does; unsupported if the file system cannot rename like this.
Status rename_without_replacing(const std::string& from, const std::string& to);

}  // namespace ouro::net
