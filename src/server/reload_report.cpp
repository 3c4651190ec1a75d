#include "server/reload_report.hpp"

#include "net/os/secret_file.hpp"
#include "net/os/this_process.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <system_error>
#include <thread>

namespace ouro::server {
namespace {

/// Empty without a runtime directory. The variable lists all of a unit's, separated by colons.
std::string reload_report_path(int pid) {
  const std::string directories = net::environment("RUNTIME_DIRECTORY");
  if (directories.empty()) return {};
  return fmt::format("{}/reload-{}", directories.substr(0, directories.find(':')), pid);
}

}  // namespace

ReloadReporter::ReloadReporter() : path_(reload_report_path(::getpid())) { report({}); }

void ReloadReporter::report(const std::string& error) {
  if (path_.empty()) return;
  const Status written = net::write_credential_file(path_, fmt::format("{} {}", reports_++, error),
                                                    net::FileAccess::owner);
  if (!written)
    spdlog::warn(R"(msg="cannot report reloads to the service manager" why={:?})",
                 written.error().message);
}

Status reload_process(int pid, std::chrono::milliseconds timeout) {
  const auto read = [path = reload_report_path(pid)] {
    return net::read_credential_file(path, "reload report");
  };
  const Result<std::string> before = read();
  if (!before && before.error().code != ErrorCode::not_found) return before.error();
  if (::kill(pid, SIGHUP) != 0)
    return Error{ErrorCode::io, fmt::format("cannot signal process {}: {}", pid,
                                            std::generic_category().message(errno))};
  if (!before)
    return Error{ErrorCode::unsupported,
                 fmt::format("process {} was signaled, but does not report the outcome: it runs an "
                             "earlier release, or without RUNTIME_DIRECTORY",
                             pid)};
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    const Result<std::string> after = read();
    if (!after) return after.error();
    if (*after == *before) continue;
    const std::string error = after->substr(after->find(' ') + 1);
    if (error.empty()) return {};
    return Error{ErrorCode::invalid_argument, error};
  }
  return Error{ErrorCode::timeout,
               fmt::format("process {} did not finish its reload in time", pid)};
}

}  // namespace ouro::server
