#include "net/disk/network_share.hpp"

#include "base/file_system.hpp"
#include "net/disk/posix_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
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

}  // namespace ouro::net
