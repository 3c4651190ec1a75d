#include "net/disk/network_share.hpp"

#include "base/file_system.hpp"
#include "net/disk/posix_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>

namespace ouro::net {

Status sync_directory_if_supported(const std::string& path) {
  const Result<FileDescriptor> directory = open_file(path, O_RDONLY | O_DIRECTORY);
  if (!directory) return directory.error();
  if (::fsync(directory->get()) == 0 || errno == EINVAL || errno == EOPNOTSUPP || errno == ENOSYS)
    return {};
  return system_error(errno, "sync", path);
}

Status create_directories_without_chmod(const std::string& path) {
  if (struct stat status{}; ::lstat(path.c_str(), &status) == 0) return {};
  const std::string parent = directory_of(path);
  if (parent != path)
    if (Status above = create_directories_without_chmod(parent); !above) return above;
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
    return system_error(errno, "mkdir", path);
  return sync_directory_if_supported(parent);
}

Status write_file_without_chmod(const std::string& path, std::string_view bytes) {
  Result<FileDescriptor> opened = open_file(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW);
  if (!opened) return opened.error();
  PosixWritableFile file(path, std::move(*opened));
  const Status written = file.append(bytes);
  return written ? file.sync() : written;
}

// NFS has only hard links, SMB often only the flag, and many FUSE file systems have neither. They
// report that with various numbers, so only the errors that both calls have in common count.
Status rename_without_replacing(const std::string& from, const std::string& to) {
  const auto is_final = [] { return errno == EEXIST || errno == ENOENT || errno == ENOSPC; };
  if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) return {};
  if (is_final()) return system_error(errno, "rename", to);
  if (::link(from.c_str(), to.c_str()) == 0) {
    ::unlink(from.c_str());  // if this fails, the second name takes no space
    return {};
  }
  if (is_final()) return system_error(errno, "link", to);
  return Error{ErrorCode::unsupported, system_error(errno, "link", to).message};
}

}  // namespace ouro::net
