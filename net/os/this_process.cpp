#include "net/os/this_process.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace ouro::net {
namespace {

Error errno_error(const std::string& what) {
  return Error{ErrorCode::io, what + ": " + std::strerror(errno)};
}

/// Does not rely on the file's size, which is 0 for pipes and the files of /proc.
Result<std::string> read_to_end(int descriptor, const std::string& name, std::size_t size_max) {
  std::string bytes;
  std::array<char, 65536> part;
  for (;;) {
    const ssize_t count = ::read(descriptor, part.data(), part.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return errno_error("cannot read " + name);
    if (count == 0) return bytes;
    bytes.append(part.data(), static_cast<std::size_t>(count));
    if (bytes.size() > size_max)
      return Error{ErrorCode::invalid_argument,
                   name + " has more than " + std::to_string(size_max) + " bytes"};
  }
}

}  // namespace

std::string environment(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr ? value : "";
}

Result<std::string> read_standard_input(std::size_t size_max) {
  return read_to_end(STDIN_FILENO, "standard input", size_max);
}

Result<std::string> read_user_file(const std::string& path) {
  constexpr std::size_t size_max = std::size_t{64} << 20;
  if (path == "/dev/stdin") return read_standard_input(size_max);  // a socket cannot be reopened
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) {
    const ErrorCode code = errno == ENOENT ? ErrorCode::not_found : ErrorCode::io;
    return Error{code, errno_error("open " + path).message};
  }
  Result<std::string> bytes = read_to_end(file, path, size_max);
  close(file);
  return bytes;
}

void keep_files_private() { umask(077); }

void end_process(int exit_code) {
  std::fflush(nullptr);
  std::_Exit(exit_code);
}

}  // namespace ouro::net
