// How the operating system asks the process to end, or to read its configuration again.
#pragma once

#include "runtime/task.hpp"

#include <functional>
#include <memory>

namespace ouro::net {

extern const int reload_signal;  ///< SIGHUP

/// Keeps SIGHUP pending, and so from ending the process, until a Signals exists. It applies to the
/// calling thread, the threads that it starts, and a program that it executes.
void defer_reload_signal();

/// Calls back on `executor` for every SIGINT, SIGTERM and SIGHUP the process receives while this
/// lives, with the signal's number. For use on that executor; at most one at a time in a process.
class Signals {
 public:
  Signals(asio::any_io_executor executor, std::function<void(int)> on_signal);
  ~Signals();
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace ouro::net
