#include "backup/store/directory_store.hpp"

#include "backup/format/envelope.hpp"
#include "net/disk/network_share.hpp"
#include "net/disk/posix_file.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/system_random.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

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
  ActingAsOwner(const std::string& root, const std::string& name) : directory_(root) {
    if (::geteuid() != 0) return;
    struct stat owner {};
    Result<net::FileDescriptor> top = net::open_file(root, O_PATH | O_DIRECTORY);
    if (!top || ::fstat(top->get(), &owner) != 0) return;
    opened_.emplace(std::move(*top));
    for (const fs::path& part : fs::path(name).parent_path()) {
      Result<net::FileDescriptor> next =
          net::open_file_at(opened_->get(), part.c_str(), O_PATH | O_NOFOLLOW, directory_);
      if (!next || ::fstat(next->get(), &owner) != 0 || !S_ISDIR(owner.st_mode)) break;
      opened_.emplace(std::move(*next));
      directory_ += "/" + part.string();
    }
    if (owner.st_uid == 0) return;
    acting_ = true;
    ::setfsgid(owner.st_gid);
    ::setfsuid(owner.st_uid);
    if (::stat(root.c_str(), &owner) == 0) return;
    // The owner may use another path, such as a bind mount. This one skips the directories above.
    std::string alias = fmt::format("/proc/self/fd/{}", opened_->get());
    if (::stat(alias.c_str(), &owner) == 0)
      alias_ = std::move(alias);
    else
      stop();  // /proc is not mounted, or the file system admits only root
  }
  ~ActingAsOwner() {
    if (acting_) stop();
  }
  ActingAsOwner(const ActingAsOwner&) = delete;
  ActingAsOwner& operator=(const ActingAsOwner&) = delete;

  /// The path by which the owner reaches `path`, which is `root`/`name`.
  std::string reachable(const std::string& path) const {
    return alias_.empty() ? path : alias_ + path.substr(directory_.size());
  }

  /// Undoes reachable() in the message.
  Error with_given_paths(Error error) const {
    if (alias_.empty()) return error;
    for (std::size_t at = error.message.find(alias_); at != std::string::npos;
         at = error.message.find(alias_, at + directory_.size()))
      error.message.replace(at, alias_.size(), directory_);
    return error;
  }

 private:
  static void stop() {
    ::setfsuid(0);
    ::setfsgid(::getegid());
  }

  std::string directory_;  // the last one on the way to `name` that exists, before any link
  std::optional<net::FileDescriptor> opened_;  // directory_
  std::string alias_;                          // of directory_, if the owner needs one
  bool acting_ = false;
};

Status write_object_file(const std::string& root, const std::string& name, const std::string& bytes,
                         bool replaces) {
  net::PosixFileSystem files;
  const ActingAsOwner owner(root, name);
  const std::string path = owner.reachable(root + "/" + name);
  // Two runs can write the same object at once.
  const std::string partial =
      fmt::format("{}{}{:016x}", path, partial_marker, net::SystemRandom().next());
  Status status = net::create_directories_without_chmod(directory_of(path));
  if (status) status = net::write_file_without_chmod(partial, bytes);
  if (status)
    status = replaces ? files.rename(partial, path) : net::rename_without_replacing(partial, path);
  // An existing file may be that of an earlier attempt, which failed before this sync.
  if (status || status.error().code == ErrorCode::exists)
    if (const Status synced = net::sync_directory_if_supported(directory_of(path)); !synced)
      status = synced;
  if (status) return status;
  static_cast<void>(files.remove(partial));  // prune deletes it otherwise
  return owner.with_given_paths(status.error());
}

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
  return write_object_file(root_, name, bytes, true);
}

Status DirectoryStore::put_if_absent(const std::string& name, const std::string& bytes) {
  return write_object_file(root_, name, bytes, false);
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
