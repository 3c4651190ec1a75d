// The local socket on which a node reports the outcome of a reload by SIGHUP.
//
// Its address is abstract (unix(7)), so it needs neither a writable directory nor free space. A
// command connects, sends the signal, and receives one message from the next reload that starts.
#pragma once

#include "base/result.hpp"
#include "net/disk/posix_file.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace ouro::server {

/// The node's side. For one thread; no call blocks.
class ReloadListener {
 public:
  /// Listens, unless the address of this process is taken or the system forbids such sockets.
  ReloadListener();

  /// The commands that wait for a reload. Those of other users than root and this one are closed.
  std::vector<net::FileDescriptor> take_waiting() const;

 private:
  net::FileDescriptor socket_;
};

/// `error` is empty if the reload succeeded.
void send_reload_outcome(const std::vector<net::FileDescriptor>& commands,
                         const std::string& error);

/// The command's side: sends SIGHUP to the node with process id `pid`, and returns the error that
/// it reports. Error unsupported if the signal was sent to a process that reports nothing.
Status reload_process(int pid, std::chrono::milliseconds timeout);

}  // namespace ouro::server
