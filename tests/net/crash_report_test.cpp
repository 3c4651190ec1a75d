#include "net/os/crash_report.hpp"

#include "tests/support/catch.hpp"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <string>

// The thread sanitizer delivers signals itself. It ignores SA_NODEFER, and delays what is raised.
#ifndef __SANITIZE_THREAD__

namespace ouro::net::crash_report_test {
namespace {

constexpr std::uintptr_t unmapped = 0x1000;

/// What a child prints when `crash` ends it with SIGSEGV.
std::string report_of(void (*crash)()) {
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    const rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    ::dup2(ends[1], STDERR_FILENO);
    static_cast<void>(std::signal(SIGSEGV, SIG_DFL));  // Catch2 and the sanitizers have handlers
    report_crashes();
    crash();
    ::_exit(0);
  }
  ::close(ends[1]);
  std::string line(4096, '\0');
  const ssize_t size = ::read(ends[0], line.data(), line.size());
  line.resize(static_cast<std::size_t>(std::max<ssize_t>(size, 0)));
  ::close(ends[0]);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGSEGV);
  return line;
}

void call_bad_pointer() {
  // NOLINTNEXTLINE(performance-no-int-to-ptr)
  void (*volatile function)() = reinterpret_cast<void (*)()>(unmapped);
  function();
  ::_exit(0);
}

void crash_with_bad_return_address() {
  static_cast<volatile std::uintptr_t*>(__builtin_frame_address(0))[1] = unmapped;
  static_cast<void>(std::raise(SIGSEGV));
  ::_exit(0);
}

TEST_CASE("a call through a bad pointer is reported with its callers") {
  const std::string line = report_of(call_bad_pointer);
  CAPTURE(line);
  CHECK(line.contains(R"(signal="SIGSEGV")"));
  CHECK(std::ranges::count(line, 'x') > 6);  // one for each frame
}

TEST_CASE("a crash is reported although its stack is corrupt") {
  CHECK(report_of(crash_with_bad_return_address).contains(R"(signal="SIGSEGV")"));
}

}  // namespace
}  // namespace ouro::net::crash_report_test

#endif
