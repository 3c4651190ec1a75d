#include "backup/store/directory_store.hpp"

#include "backup/format/envelope.hpp"
#include "net/disk/network_share.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/system_random.hpp"

#include <fmt/format.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>

namespace ouro::backup {
namespace {

namespace fs = std::filesystem;

Error listing_error(const fs::path& path, std::error_code error) {
  const ErrorCode code = error == std::errc::permission_denied ? ErrorCode::denied : ErrorCode::io;
  return {code, "cannot list " + path.string() + ": " + error.message()};
}

/// Adds the files of one directory, and returns the names of its subdirectories in order.
Result<std::vector<std::string>> list_files(const std::string& root, const std::string& folder,
                                            std::vector<StoredObject>& objects) {
  const fs::path path = root + "/" + folder;
  std::vector<std::string> subdirectories;
  std::error_code error;
  fs::directory_iterator entry(path, error);
  if (error == std::errc::no_such_file_or_directory) return subdirectories;
  for (; !error && entry != fs::directory_iterator(); entry.increment(error)) {
    struct stat info {};
    if (::stat(entry->path().c_str(), &info) != 0) {
      if (errno == ENOENT) continue;  // removed meanwhile
      return listing_error(entry->path(), {errno, std::generic_category()});
    }
    std::string name = entry->path().filename();
    const auto modified = info.st_mtim.tv_sec * 1'000'000 + info.st_mtim.tv_nsec / 1000;
    if (S_ISDIR(info.st_mode))
      subdirectories.push_back(std::move(name));
    else
      objects.push_back({folder + name, static_cast<WallTime>(modified)});
  }
  if (error) return listing_error(path, error);
  std::ranges::sort(subdirectories);
  return subdirectories;
}

/// While it exists, a thread of root accesses files as the owner of the directory that `name` goes
/// into. What it creates then belongs to that user, and that user's symbolic links give no access
/// to root's files.
class ActingAsOwner {
 public:
  ActingAsOwner(const std::string& root, const std::string& name) {
    struct stat owner {};
    if (::geteuid() != 0 || ::stat(root.c_str(), &owner) != 0) return;
    fs::path path = root;
    for (const fs::path& part : fs::path(name).parent_path()) {
      struct stat info {};
      path /= part;
      if (!S_ISDIR(owner.st_mode) || ::lstat(path.c_str(), &info) != 0) break;
      owner = info;
    }
    if (owner.st_uid == 0) return;
    acting_ = true;
    ::setfsgid(owner.st_gid);
    ::setfsuid(owner.st_uid);
    // An owner who cannot reach the destination does not use it.
    if (::stat(root.c_str(), &owner) != 0) stop();
  }
  ~ActingAsOwner() {
    if (acting_) stop();
  }
  ActingAsOwner(const ActingAsOwner&) = delete;
  ActingAsOwner& operator=(const ActingAsOwner&) = delete;

 private:
  static void stop() {
    ::setfsuid(0);
    ::setfsgid(::getegid());
  }

  bool acting_ = false;
};

}  // namespace

Result<std::string> DirectoryStore::get(const std::string& name) {
  const Result<std::unique_ptr<RandomFile>> file = net::PosixFileSystem().open(root_ + "/" + name);
  if (!file) return file.error();
  if ((*file)->size() > object_size_max) return Error{ErrorCode::corruption, "it is too large"};
  std::string bytes((*file)->size(), '\0');
  if (const Status read = (*file)->read(0, bytes, ReadMode::blocking); !read) return read.error();
  return bytes;
}

Status DirectoryStore::put(const std::string& name, const std::string& bytes) {
  net::PosixFileSystem files;
  const std::string path = root_ + "/" + name;
  const ActingAsOwner owner(root_, name);
  // Two runs can write the same object at once.
  const std::string partial =
      fmt::format("{}{}{:016x}", path, partial_marker, net::SystemRandom().next());
  Status status = net::create_directories_without_chmod(directory_of(path));
  if (status) status = net::write_file_without_chmod(partial, bytes);
  if (status) status = files.rename(partial, path);
  if (status) return net::sync_directory_if_supported(directory_of(path));
  static_cast<void>(files.remove(partial));  // prune deletes it otherwise
  return status;
}

Status DirectoryStore::remove(const std::string& name) {
  net::PosixFileSystem files;
  const std::string path = root_ + "/" + name;
  const Status removed = files.remove(path);
  if (!removed) return removed.error().code == ErrorCode::not_found ? Status() : removed;
  // After a power loss, a manifest must not return without its chunks.
  return net::sync_directory_if_supported(directory_of(path));
}

// The first page has the folder's own files, and each further page one subdirectory.
Result<ObjectListing> DirectoryStore::list(const std::string& folder, const std::string& next) {
  ObjectListing listing;
  const Result<std::vector<std::string>> children = list_files(root_, folder, listing.objects);
  if (!children) return children.error();
  if (!next.empty()) {
    listing.objects.clear();
    const auto listed = list_files(root_, folder + next + "/", listing.objects);
    if (!listed) return listed.error();
  }
  const auto following = std::ranges::upper_bound(*children, next);
  if (following != children->end()) listing.next = *following;
  return listing;
}

}  // namespace ouro::backup
