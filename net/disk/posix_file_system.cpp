#include "net/disk/posix_file_system.hpp"

#include "base/directory_pin.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "net/disk/directory_pins.hpp"
#include "net/disk/posix_file.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <memory>

namespace ouro::net {
namespace {

constexpr std::uint64_t read_file_size_max = std::uint64_t{64} << 20;
constexpr mode_t file_mode = 0600;
constexpr mode_t directory_mode = 0700;
constexpr mode_t open_to_others = 0077;

class PosixLock final : public FileLock {
 public:
  explicit PosixLock(FileDescriptor file) : file_(std::move(file)) {}

 private:
  FileDescriptor file_;  // the lock goes when it is closed
};

Result<struct stat> status_of(const FileDescriptor& file, const std::string& path) {
  struct stat status;
  if (::fstat(file.get(), &status) != 0) return system_error(errno, "stat", path);
  return status;
}

Result<struct stat> status_of(const ResolvedPath& at, int flags = AT_SYMLINK_NOFOLLOW) {
  struct stat status;
  if (::fstatat(at.base(), at.name(), &status, flags) != 0)
    return system_error(errno, "stat", at.path);
  return status;
}

std::string octal(mode_t mode) {
  char text[8];
  std::snprintf(text, sizeof text, "%04o", static_cast<unsigned>(mode & 07777));
  return text;
}

Status check_owner_and_mode(const std::string& path, const struct stat& status) {
  const uid_t user = ::geteuid();
  if (status.st_uid != user)
    return Error{ErrorCode::denied,
                 path + " belongs to user " + std::to_string(status.st_uid) +
                     ", this process runs as " + std::to_string(user) + ": run as its owner, or `" +
                     shell_command(with_operands({"chown"}, {std::to_string(user), path})) + "`"};
  if ((status.st_mode & open_to_others) != 0) {
    const mode_t wanted = S_ISDIR(status.st_mode) ? directory_mode : file_mode;
    return Error{ErrorCode::denied,
                 path + " has mode " + octal(status.st_mode) +
                     ", which gives other users access: `" +
                     shell_command(with_operands({"chmod"}, {octal(wanted), path})) + "`"};
  }
  return {};
}

Status make_directory(const ResolvedPath& at) {
  if (::mkdirat(at.base(), at.name(), directory_mode) != 0)
    return system_error(errno, "mkdir", at.path);
  if (::fchmodat(at.base(), at.name(), directory_mode, 0) != 0)
    return system_error(errno, "chmod", at.path);
  return {};
}

bool is_directory(const ResolvedPath& at) {
  const Result<struct stat> status = status_of(at, 0);
  return status && S_ISDIR(status->st_mode);
}

Result<std::unique_ptr<WritableFile>> create_file(const ResolvedPath& at, int flags) {
  // For reading too, without which its end could not be mapped.
  Result<FileDescriptor> file = at.open(O_RDWR | O_CREAT | O_NOFOLLOW | flags);
  if (!file) return file.error();
  if (::fchmod(file->get(), file_mode) != 0) return system_error(errno, "chmod", at.path);
  return std::unique_ptr<WritableFile>(
      std::make_unique<PosixWritableFile>(at.path, std::move(*file)));
}

Result<std::uint64_t> free_space_of(int descriptor, const std::string& path) {
  struct statvfs status;
  if (::fstatvfs(descriptor, &status) != 0) return system_error(errno, "statvfs", path);
  return static_cast<std::uint64_t>(status.f_bavail) * status.f_frsize;
}

}  // namespace

PosixFileSystem::PosixFileSystem() : pins_(std::make_shared<DirectoryPins>()) {}

Result<std::unique_ptr<FileLock>> PosixFileSystem::pin_directory(const std::string& path) {
  return pins_->pin(path);
}

Status PosixFileSystem::verify_pins() { return pins_->verify(); }

Result<std::unique_ptr<WritableFile>> PosixFileSystem::create(const std::string& path) {
  return create_file(pins_->resolve(path), O_TRUNC);
}

Result<std::unique_ptr<WritableFile>> PosixFileSystem::create_new(const std::string& path) {
  return create_file(pins_->resolve(path), O_EXCL);
}

Result<std::unique_ptr<RandomFile>> PosixFileSystem::open(const std::string& path) {
  Result<FileDescriptor> file = pins_->resolve(path).open(O_RDONLY | O_NOFOLLOW);
  if (!file) return file.error();
  const Result<struct stat> status = status_of(*file, path);
  if (!status) return status.error();
  if (!S_ISREG(status->st_mode))
    return Error{ErrorCode::invalid_argument, "open " + path + ": not a regular file"};
  return std::unique_ptr<RandomFile>(std::make_unique<PosixRandomFile>(
      path, std::move(*file), static_cast<std::uint64_t>(status->st_size)));
}

Result<std::string> PosixFileSystem::read_file(const std::string& path) {
  const auto file = open(path);
  if (!file) return file.error();
  const std::uint64_t size = (*file)->size();
  if (size > read_file_size_max)
    return Error{ErrorCode::invalid_argument, "read " + path + ": " + std::to_string(size) +
                                                  " bytes, the limit is " +
                                                  std::to_string(read_file_size_max)};
  std::string bytes(size, '\0');
  if (const Status read = (*file)->read(0, bytes, ReadMode::blocking); !read) return read.error();
  return bytes;
}

Result<std::uint64_t> PosixFileSystem::file_size(const std::string& path) {
  const Result<struct stat> status = status_of(pins_->resolve(path));
  if (!status) return status.error();
  return static_cast<std::uint64_t>(status->st_size);
}

bool PosixFileSystem::exists(const std::string& path) {
  return status_of(pins_->resolve(path)).has_value();
}

Result<std::vector<std::string>> PosixFileSystem::list(const std::string& directory) {
  const ResolvedPath at = pins_->resolve(directory);
  FileDescriptor opened(::openat(at.base(), at.name(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (opened.get() < 0) return system_error(errno, "list", directory);
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::fdopendir(opened.get()), ::closedir);
  if (!stream) return system_error(errno, "list", directory);
  opened.release();
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    std::string name(entry->d_name);
    if (name != "." && name != "..") names.push_back(std::move(name));
  }
  if (errno != 0) return system_error(errno, "list", directory);
  std::sort(names.begin(), names.end());
  return names;
}

Status PosixFileSystem::create_directory(const std::string& path) {
  const ResolvedPath at = pins_->resolve(path);
  if (is_directory(at)) return {};
  const std::string parent = directory_of(path);
  if (parent != path && !is_directory(pins_->resolve(parent)))
    if (const Status created = create_directory(parent); !created) return created.error();
  if (const Status made = make_directory(at); !made) {
    if (made.error().code == ErrorCode::exists && is_directory(at)) return {};  // someone else's
    return made.error();
  }
  Status synced = sync_directory(parent);
  if (synced || synced.error().code != ErrorCode::denied) return synced;
  // A parent without read permission cannot be opened for fsync.
  const Result<FileDescriptor> made = at.open(O_RDONLY | O_DIRECTORY);
  if (!made) return made.error();
  if (::syncfs(made->get()) != 0) return system_error(errno, "sync", path);
  return {};
}

Status PosixFileSystem::remove(const std::string& path) {
  const ResolvedPath at = pins_->resolve_entry(path);
  if (::unlinkat(at.base(), at.name(), 0) == 0) return {};
  if (errno != EISDIR) return system_error(errno, "remove", path);
  if (::unlinkat(at.base(), at.name(), AT_REMOVEDIR) != 0)
    return system_error(errno, "remove", path);
  return {};
}

Status PosixFileSystem::rename(const std::string& from, const std::string& to) {
  const ResolvedPath source = pins_->resolve_entry(from), target = pins_->resolve_entry(to);
  if (::renameat(source.base(), source.name(), target.base(), target.name()) != 0)
    return system_error(errno, "rename", from + " to " + to);
  return {};
}

Status PosixFileSystem::link(const std::string& from, const std::string& to) {
  const ResolvedPath source = pins_->resolve_entry(from), target = pins_->resolve_entry(to);
  if (::linkat(source.base(), source.name(), target.base(), target.name(), 0) != 0)
    return system_error(errno, "link", from + " to " + to);
  return {};
}

Status PosixFileSystem::sync_directory(const std::string& path) {
  const Result<FileDescriptor> directory = pins_->resolve(path).open(O_RDONLY | O_DIRECTORY);
  if (!directory) return directory.error();
  if (::fsync(directory->get()) != 0) return system_error(errno, "sync", path);
  return {};
}

Result<std::unique_ptr<FileLock>> PosixFileSystem::lock(const std::string& path) {
  Result<FileDescriptor> file = pins_->resolve(path).open(O_RDWR | O_CREAT | O_NOFOLLOW);
  if (!file) return file.error();
  // flock belongs to this opening of the file, so a second lock in this process is kept out too.
  int outcome = 0;
  do outcome = ::flock(file->get(), LOCK_EX | LOCK_NB);
  while (outcome != 0 && errno == EINTR);
  if (outcome != 0 && errno == EWOULDBLOCK)
    return Error{
        ErrorCode::denied,
        "lock " + path + ": already held: another process is using this directory; stop it first"};
  if (outcome != 0) return system_error(errno, "lock", path);
  auto watch = pins_->watch_file(path);
  if (!watch) return watch.error();
  return make_directory_pin(std::move(*watch), std::make_unique<PosixLock>(std::move(*file)));
}

Status PosixFileSystem::check_private(const std::string& directory) {
  const Result<struct stat> status = status_of(pins_->resolve(directory), 0);
  if (!status) return status.error();
  if (!S_ISDIR(status->st_mode))
    return Error{ErrorCode::invalid_argument, directory + " is not a directory"};
  if (const Status fits = check_owner_and_mode(directory, *status); !fits) return fits.error();
  const auto names = list(directory);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const std::string path = directory + "/" + name;
    const Result<struct stat> entry = status_of(pins_->resolve(path));
    if (!entry) return entry.error();
    if (S_ISLNK(entry->st_mode))
      return Error{ErrorCode::denied, path + " is a symbolic link: move the file itself here"};
    if (const Status fits = check_owner_and_mode(path, *entry); !fits) return fits.error();
  }
  return {};
}

Result<std::uint64_t> PosixFileSystem::free_space(const std::string& path) {
  const ResolvedPath at = pins_->resolve(path);
  // A database also measures its space while the process is out of descriptors.
  if (at.pinned && at.relative == ".") return free_space_of(at.base(), path);
  const Result<FileDescriptor> file = at.open(O_PATH);
  if (!file) return file.error();
  return free_space_of(file->get(), path);
}

}  // namespace ouro::net
