#include "net/os/this_process.hpp"

#include "net/os/signals.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <vector>

#include "base/text.hpp"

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

Error restart_process() {
  Result<std::string> arguments = read_user_file("/proc/self/cmdline");
  Result<std::string> variables = read_user_file("/proc/self/environ");
  if (!arguments || !variables) return arguments ? variables.error() : arguments.error();
  const auto split = [](std::string& text) {
    std::vector<char*> words;
    for (std::size_t at = 0; at < text.size(); at += std::strlen(&text[at]) + 1)
      words.push_back(&text[at]);
    words.push_back(nullptr);
    return words;
  };
  std::fflush(nullptr);
  std::error_code error;
  for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
       at.increment(error))
    if (const auto descriptor = parse_integer<int>(at->path().filename().native());
        descriptor > STDERR_FILENO)
      fcntl(*descriptor, F_SETFD, FD_CLOEXEC);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  defer_reload_signal();
  // The path keeps the name of the process. The link also works if the file has been replaced.
  const std::filesystem::path link = "/proc/self/exe";
  for (const std::filesystem::path& program : {std::filesystem::read_symlink(link, error), link})
    execve(program.c_str(), split(*arguments).data(), split(*variables).data());
  return errno_error("cannot restart");
}

}  // namespace ouro::net
