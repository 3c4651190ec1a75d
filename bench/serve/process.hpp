// Programs under measurement: started, watched, ended.
#pragma once

#include <sys/types.h>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace ouro::bench {

/// A running program with its own process group; ended with all its children when destroyed.
class Process {
 public:
  /// `arguments[0]` is found by PATH. What it prints goes to `log`.
  Process(const std::vector<std::string>& arguments, const std::string& log);
  ~Process();
  Process(Process&& other) noexcept;
  Process& operator=(Process&&) = delete;

  pid_t pid() const { return pid_; }
  bool running() const;

 private:
  pid_t pid_ = -1;
};

/// Those that its main thread has started, oldest first.
std::vector<pid_t> children_of(pid_t pid);

/// CPU time that a process and its descendants have used so far, in seconds.
double cpu_seconds_of(pid_t root);

/// The highest peak of resident memory among a process and its living descendants.
double peak_mib_of(pid_t root);

/// What a program prints, up to 64 KiB; empty if it is not there.
std::string output_of(const std::string& command);

/// Waits until something accepts connections at a port of this machine.
bool wait_for_port(std::uint16_t port, const Process& process,
                   std::chrono::seconds patience = std::chrono::seconds(10));

/// The first of `count` neighbouring ports of this machine that are free.
std::uint16_t free_ports(unsigned count);

}  // namespace ouro::bench
