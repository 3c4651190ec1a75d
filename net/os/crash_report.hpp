// The line that a process writes to standard error when it crashes. An encrypted node dumps no
// core, so that line is all that is left of the crash.
#pragma once

#include <memory>

namespace ouro::net {

/// From now on, a fatal signal prints its name, the program's build id and the stack, and then ends
/// the process as it would have. The stack is a list of offsets into the program, for addr2line;
/// frames of shared libraries are 0x0. A signal that has a handler, such as a sanitizer's, keeps
/// it. Call this once, before other threads start.
void report_crashes();

/// Chooses between logfmt, the default, and JSON. Thread-safe.
void report_crashes_as_json(bool json);

/// A second stack for the constructing thread, on which an overflow of its own can be reported.
/// Destroy it on the same thread.
class SignalStack {
 public:
  SignalStack();
  ~SignalStack();
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  std::unique_ptr<char[]> memory_;  // null if the thread had such a stack already
};

}  // namespace ouro::net
