// One event loop of a real node: an io_context and what belongs to it.
#pragma once

#include "net/os/io_clock.hpp"
#include "net/os/system_random.hpp"
#include "net/peer/peer_transport.hpp"
#include "runtime/loop_queue.hpp"
#include "runtime/worker_registry.hpp"
#include "runtime/world.hpp"

#include <memory>

namespace ouro::net {

/// Destroys, when it is destroyed, every coroutine that still waits on it, so whatever those refer
/// to must still be there or they must have ended.
class IoLoop final : public Loop {
 public:
  explicit IoLoop(const PeerOptions& options);
  ~IoLoop() override;
  IoLoop(const IoLoop&) = delete;
  IoLoop& operator=(const IoLoop&) = delete;

  asio::any_io_executor executor() override;
  Clock& clock() override { return clock_; }
  Peers& peers() override { return transport_; }
  Random& random() override { return random_; }
  LoopQueue& queue() override { return queue_; }
  WorkerRegistry& workers() override { return workers_; }
  PeerTransport& transport() { return transport_; }

  /// Runs the loop on the calling thread until stop(). An exception that escapes ends the process.
  void run() noexcept;
  /// From any thread; at once, whatever is under way.
  void stop();
  /// Destroys what waits on it, as the destructor does. For loops whose coroutines wait for each
  /// other: all end before the first is destroyed. Not while it runs.
  void end();

 private:
  struct Context;  // keeps io_context out of this header
  std::unique_ptr<Context> context_;
  IoClock clock_;
  SystemRandom random_;
  LoopQueue queue_;
  WorkerRegistry workers_;
  PeerTransport transport_;
};

}  // namespace ouro::net
