#include "net/os/secret_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>

namespace ouro::net {
namespace {

class CredentialDescriptor {
 public:
  explicit CredentialDescriptor(int number) : number_(number) {}
  CredentialDescriptor(const CredentialDescriptor&) = delete;
  CredentialDescriptor& operator=(const CredentialDescriptor&) = delete;
  ~CredentialDescriptor() {
    if (number_ >= 0) ::close(number_);
  }
  int get() const { return number_; }

 private:
  int number_;
};

Error credential_error(const std::string& subject) {
  const int number = errno;
  ErrorCode code = ErrorCode::io;
  if (number == ENOENT) code = ErrorCode::not_found;
  if (number == EACCES) code = ErrorCode::denied;
  if (number == ENOSPC) code = ErrorCode::no_space;
  return {code, subject + ": " + std::generic_category().message(number)};
}

Result<std::string> read_credential(const std::string& path, std::string_view what, bool secret) {
  const std::string subject = std::string(what) + " " + path;
  // O_NONBLOCK: opening a FIFO must not wait for a writer.
  const CredentialDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat status {};
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0)
    return credential_error("cannot read " + subject);
  if (!S_ISREG(status.st_mode))
    return Error{ErrorCode::invalid_argument, subject + " is not a regular file"};
  if (secret && (status.st_mode & (S_IROTH | S_IWOTH)) != 0)
    return Error{ErrorCode::denied,
                 subject + " is readable or writable by all users: run chmod o-rwx on it"};
  std::string bytes;
  std::array<char, 4096> buffer{};
  while (bytes.size() <= credential_file_size_max) {
    const ssize_t count = ::read(file.get(), buffer.data(), buffer.size());
    if (count == 0) return bytes;
    if (count < 0 && errno != EINTR) return credential_error("cannot read " + subject);
    if (count > 0) bytes.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return Error{ErrorCode::invalid_argument, subject + " is larger than 1 MiB"};
}

bool write_whole_credential(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor, bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) return false;
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return ::fsync(descriptor) == 0;
}

/// With an ACL, the group bits of a mode are its mask, so the mode alone could widen access.
bool copy_acl(const std::string& path, int descriptor) {
  constexpr const char* name = "system.posix_acl_access";
  constexpr std::size_t attribute_size_max = 65'536;
  std::string acl(attribute_size_max, '\0');
  const ssize_t size = ::getxattr(path.c_str(), name, acl.data(), acl.size());
  if (size > 0)
    return ::fsetxattr(descriptor, name, acl.data(), static_cast<std::size_t>(size), 0) == 0;
  // The new file may have inherited one from its directory.
  return ::fremovexattr(descriptor, name) == 0 || errno == ENODATA || errno == ENOTSUP;
}

}  // namespace

Result<std::string> read_credential_file(const std::string& path, std::string_view what) {
  return read_credential(path, what, false);
}

Result<std::string> read_secret_file(const std::string& path, std::string_view what) {
  return read_credential(path, what, true);
}

bool copy_permissions(const std::string& path, int descriptor, unsigned mode_max) {
  struct stat old {};
  if (::stat(path.c_str(), &old) != 0 || !S_ISREG(old.st_mode)) return true;
  const mode_t mode = old.st_mode & mode_max;
  // If the group cannot be kept, its permissions are dropped.
  const bool same_group =
      ::fchown(descriptor, static_cast<uid_t>(-1), old.st_gid) == 0 && copy_acl(path, descriptor);
  if (::fchmod(descriptor, same_group ? mode : mode & 0707) != 0) return false;
  // Only root may give a file away, and root has access to any file.
  const bool owner_has_access = old.st_uid == ::geteuid() ||
                                ::fchown(descriptor, old.st_uid, static_cast<gid_t>(-1)) == 0 ||
                                old.st_uid == 0;
  return owner_has_access && (same_group || (mode & S_IRWXG) == 0);
}

Status write_credential_file(const std::string& path, std::string_view bytes, FileAccess access) {
  std::string temporary = path + ".XXXXXX";
  const CredentialDescriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
  if (file.get() < 0) return credential_error("cannot write " + path);
  const auto abandon = [&temporary](const std::string& subject) {
    Error error = credential_error(subject);
    ::unlink(temporary.c_str());
    return error;
  };
  const bool secret = access == FileAccess::owner;
  if (::fchmod(file.get(), secret ? 0600 : 0644) != 0) return abandon("cannot write " + path);
  if (!copy_permissions(path, file.get(), secret ? 0770 : 0777) && secret)
    return abandon("cannot keep the owner and group of " + path + " (run the command as root)");
  if (!write_whole_credential(file.get(), bytes) ||
      std::rename(temporary.c_str(), path.c_str()) != 0)
    return abandon("cannot write " + path);
  const std::size_t slash = path.rfind('/');
  const std::string parent = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  const CredentialDescriptor directory(::open(parent.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECTORY));
  if (directory.get() < 0 || ::fsync(directory.get()) != 0)
    return credential_error("cannot sync directory " + parent);
  return {};
}

}  // namespace ouro::net
