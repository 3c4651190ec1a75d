#include "net/disk/directory_pins.hpp"

#include "base/directory_pin.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

namespace ouro::net {
namespace {

bool is_within(const std::string& path, const std::string& prefix) {
  return path.starts_with(prefix) && (path.size() == prefix.size() || path[prefix.size()] == '/');
}

Error replacement_error(const PinnedDirectory& pinned) {
  if (!pinned.is_file) return directory_replaced(pinned.absolute);
  return {ErrorCode::denied, pinned.absolute + " was deleted or replaced while it was locked"};
}

// The open descriptor keeps the inode number from being reused.
Status verify_directory(const PinnedDirectory& directory) {
  struct stat named {};
  struct stat opened {};
  if (::stat(directory.absolute.c_str(), &named) != 0) {
    if (errno == ENOENT || errno == ENOTDIR) return replacement_error(directory);
    return {};
  }
  if (::fstat(directory.descriptor.get(), &opened) == 0 &&
      (named.st_dev != opened.st_dev || named.st_ino != opened.st_ino))
    return replacement_error(directory);
  return {};
}

}  // namespace

int ResolvedPath::base() const { return pinned ? pinned->descriptor.get() : AT_FDCWD; }

Result<FileDescriptor> ResolvedPath::open(int flags) const {
  return open_file_at(base(), name(), flags, path);
}

Result<std::unique_ptr<FileLock>> DirectoryPins::pin(const std::string& path) {
  return add(path, false);
}

Result<std::unique_ptr<FileLock>> DirectoryPins::watch_file(const std::string& path) {
  return add(path, true);
}

Result<std::unique_ptr<FileLock>> DirectoryPins::add(const std::string& path, bool is_file) {
  Result<FileDescriptor> descriptor = resolve(path).open(is_file ? O_PATH : O_RDONLY | O_DIRECTORY);
  if (!descriptor) return descriptor.error();
  // A relative path would not show a mount that covers the working directory.
  std::error_code error;
  const std::string absolute = std::filesystem::absolute(path, error);
  auto directory = std::make_shared<const PinnedDirectory>(
      PinnedDirectory{path.substr(0, path.find_last_not_of('/') + 1), error ? path : absolute,
                      std::move(*descriptor), is_file});
  const std::lock_guard guard(mutex_);
  std::erase_if(pins_, [](const auto& each) { return each.expired(); });
  pins_.emplace_back(directory);
  return make_directory_pin(std::move(directory));
}

Status DirectoryPins::verify() const {
  for (const auto& directory : held())
    if (Status same = verify_directory(*directory); !same) return same;
  return {};
}

ResolvedPath DirectoryPins::resolve(const std::string& path) const { return resolve(path, false); }

ResolvedPath DirectoryPins::resolve_entry(const std::string& path) const {
  return resolve(path, true);
}

ResolvedPath DirectoryPins::resolve(const std::string& path, bool through_parent) const {
  ResolvedPath resolved{nullptr, path, path};
  for (const auto& directory : held()) {
    const std::string& prefix = directory->prefix;
    if (directory->is_file || !is_within(path, prefix)) continue;
    if (resolved.pinned && resolved.pinned->prefix.size() >= prefix.size()) continue;
    const std::size_t rest = path.find_first_not_of('/', prefix.size());
    if (rest == std::string::npos && through_parent) continue;
    resolved.pinned = directory;
    resolved.relative = rest == std::string::npos ? "." : path.substr(rest);
  }
  return resolved;
}

std::vector<std::shared_ptr<const PinnedDirectory>> DirectoryPins::held() const {
  std::vector<std::shared_ptr<const PinnedDirectory>> directories;
  const std::lock_guard guard(mutex_);
  for (const auto& each : pins_)
    if (auto directory = each.lock()) directories.push_back(std::move(directory));
  return directories;
}

}  // namespace ouro::net
