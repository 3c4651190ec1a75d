// Runs a command in a process group of its own, and receives the signals to pass on to it.
#pragma once

#include "base/result.hpp"
#include "cli/process.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

/// Blocks TERM, INT, HUP, CHLD and USR1 for good. Call it before any thread is started.
void block_relayed_signals();

/// Waits for one of these. Returns the number of TERM, INT or HUP; otherwise 0.
int wait_for_signal(std::chrono::milliseconds timeout);

/// For use on the main thread. If this process is killed, so is the command.
class ProcessGroup {
 public:
  ProcessGroup() = default;
  /// Takes the terminal back.
  ~ProcessGroup();
  ProcessGroup(const ProcessGroup&) = delete;
  ProcessGroup& operator=(const ProcessGroup&) = delete;

  /// Searches PATH for `command[0]`. `variables` ("NAME=value") are set in its environment. The
  /// group gets the terminal if this process has it. A command that cannot be executed exits with
  /// 126, or with 127 if it is not found.
  Status start(std::vector<std::string> command, std::vector<std::string> variables);

  /// The command's exit code, or 128 plus the signal that ended it. Nothing while it runs.
  std::optional<int> exit_code();
  bool has_members() const;

  /// Sends a signal to the whole group, and continues it if it is stopped.
  void relay(int signal) const;
  void terminate() const;
  void kill() const;

 private:
  Pid leader_ = 0;
  bool has_terminal_ = false;
  std::optional<int> exit_code_;
};

}  // namespace ouro::cli
