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

/// A job: the command, and every process that descends from it, in whichever group or session. For
/// use on the main thread of a process without other children. If this process is killed, so is the
/// command.
class ProcessGroup {
 public:
  ProcessGroup() = default;
  /// Takes the terminal back.
  ~ProcessGroup();
  ProcessGroup(const ProcessGroup&) = delete;
  ProcessGroup& operator=(const ProcessGroup&) = delete;

  /// Searches PATH for `command[0]`. `variables` ("NAME=value") are set in its environment. The
  /// group gets the terminal if this process has it. A command that cannot be executed exits with
  /// 126, or with 127 if it is not found. This process moves to a group of its own, so that it
  /// outlives a KILL to its former one.
  Status start(std::vector<std::string> command, std::vector<std::string> variables);

  /// The command's exit code, or 128 plus the signal that ended it. Nothing while it runs.
  std::optional<int> exit_code();
  /// Whether any process of the job is left.
  bool has_members();

  /// Sends a signal to the whole job, and continues it if it is stopped.
  void relay(int signal) const;
  void terminate() const;
  /// Returns once the job is gone; see kill_descendants().
  void kill() const;

 private:
  /// Collects the processes that have ended. False if there is no other.
  bool reap_children();
  void return_terminal();

  Pid caller_group_ = 0;
  Pid leader_ = 0;
  bool has_terminal_ = false;
  std::optional<int> exit_code_;
};

}  // namespace ouro::cli
