// The outcome of a reload by SIGHUP, for the process that sent the signal. A signal has no
// response, and systemd's reload command has no credentials for the REST API.
//
// The report is a file in the unit's RuntimeDirectory=: the number of reloads, a space, and the
// last one's error, if it had one.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace ouro::server {

/// Writes the reports of this process. It does nothing without $RUNTIME_DIRECTORY, and logs a
/// report that it cannot write. For one thread.
class ReloadReporter {
 public:
  /// Writes the first report, which shows that others will follow.
  ReloadReporter();

  /// `error` is empty if the reload succeeded.
  void report(const std::string& error);

 private:
  const std::string path_;
  std::uint64_t reports_ = 0;
};

/// Sends SIGHUP to the node with process id `pid`, and returns the error that it reports. Error
/// unsupported if the signal was sent to a node that writes no reports.
Status reload_process(int pid, std::chrono::milliseconds timeout);

}  // namespace ouro::server
