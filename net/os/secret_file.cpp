#include "net/os/secret_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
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

}  // namespace

Result<std::string> read_credential_file(const std::string& path, std::string_view what) {
  return read_credential(path, what, false);
}

Result<std::string> read_secret_file(const std::string& path, std::string_view what) {
  return read_credential(path, what, true);
}

Status write_credential_file(const std::string& path, std::string_view bytes, FileAccess access) {
  std::string temporary = path + ".XXXXXX";
  const CredentialDescriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
  if (file.get() < 0) return credential_error("cannot write " + path);
  if (::fchmod(file.get(), access == FileAccess::owner ? 0600 : 0644) != 0 ||
      !write_whole_credential(file.get(), bytes) ||
      std::rename(temporary.c_str(), path.c_str()) != 0) {
    Error error = credential_error("cannot write " + path);
    ::unlink(temporary.c_str());
    return error;
  }
  const std::size_t slash = path.rfind('/');
  const std::string parent = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  const CredentialDescriptor directory(::open(parent.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECTORY));
  if (directory.get() < 0 || ::fsync(directory.get()) != 0)
    return credential_error("cannot sync directory " + parent);
  return {};
}

}  // namespace ouro::net
