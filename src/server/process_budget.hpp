// The limits on memory, CPUs and descriptors that a node's process runs within.
#pragma once

#include "base/counters.hpp"
#include "net/http/http_server.hpp"
#include "net/os/machine_limits.hpp"
#include "node/memory_plan.hpp"
#include "runtime/resources.hpp"
#include "runtime/semaphore.hpp"
#include "server/config.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace ouro::server {

/// The setting `loops`, or one per usable CPU, but no more than fit into the cgroup's memory limit.
std::size_t loop_count(const Config& config, const net::CgroupLimits& limits);

struct StorageThreads {
  std::size_t reads = 0, compaction = 0;
};
/// The settings read_threads and compaction_threads, or what suits a node with `loops` event loops.
StorageThreads storage_threads(const Config& config, std::size_t loops);

/// Lowers memory_mib to fit the cgroup's memory limit, unless it was set explicitly.
void fit_default_memory(Config& config, const net::CgroupLimits& limits);

/// How many watches and long polls a node serves at once, given its limit on open files. They leave
/// a sixth of the clients' descriptors to requests that work.
std::size_t watch_limit(std::uint64_t open_files_max);
/// The same together with requests for locks, which may take half of what watches leave.
std::size_t waiting_limit(std::uint64_t open_files_max);

/// Applies the limits to the HTTP servers and reports how much of them is used. One per process; it
/// outlives the servers and the node. Thread-safe.
class ProcessBudget {
 public:
  /// Raises the soft limit on open files, and logs the limits.
  ProcessBudget(const Config& config, const net::CgroupLimits& limits);

  std::size_t loops() const { return loops_; }
  const node::MemoryPlan& memory() const { return memory_; }
  /// The cgroup's memory limit in bytes, if the process may need more.
  std::optional<std::uint64_t> exceeded_memory_limit() const { return exceeded_memory_limit_; }

  void configure(net::HttpServerOptions& options);
  Resources resources() const;

 private:
  void on_rejected(net::ConnectionLimit limit);

  struct Rejections {
    Counter count;
    std::atomic<std::chrono::steady_clock::time_point> reported_until{};
  };

  const std::string data_directory_;
  const std::size_t loops_;
  const node::MemoryPlan memory_;
  const net::BodyBudget bodies_;
  const std::size_t watches_max_;
  const Semaphore waiting_;
  std::optional<std::uint64_t> exceeded_memory_limit_;
  Rejections for_files_;
  Rejections for_connections_;
};

}  // namespace ouro::server
