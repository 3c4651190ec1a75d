// What each data loop has for strong buckets.
#pragma once

#include "base/work_tracker.hpp"
#include "engine/maintenance.hpp"
#include "runtime/peers.hpp"
#include "runtime/world.hpp"
#include "strong/report.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace ouro {
class Histogram;
}

namespace ouro::cluster {
class Administration;
class Metadata;
}  // namespace ouro::cluster

namespace ouro::kv {
class ForegroundGovernor;
}

namespace ouro::strong {
class Admin;
class Host;
struct HostStorage;
class Service;
class WriteInterceptor;
}  // namespace ouro::strong

namespace ouro::node {

class ClockMonitor;

/// Built on the control loop. It does nothing until a request comes or storage is attached. The
/// accessors' results belong to their loop; all other methods may be called on any loop.
class StrongLoops {
 public:
  /// All references outlive it.
  struct Parts {
    World& world;
    const cluster::Metadata& metadata;
    cluster::Administration& administration;
    NodeId self;
    Lane& read_lane;
    std::size_t log_bytes;
    std::function<Task<Status>()> quiesce;  ///< See strong::Quiesce.
    std::function<void()> rolled_back;      ///< Called on a data loop.
    ClockMonitor& time;
    std::uint64_t machine_boot;        ///< See NodeConfig.
    std::uint64_t retained_log_bytes;  ///< See NodeConfig.
  };
  explicit StrongLoops(const Parts& parts);
  ~StrongLoops();

  PeerHandler& peer_handler(std::size_t loop);
  strong::Service& service(std::size_t loop);
  strong::Admin& admin(std::size_t loop);

  /// Call for each loop before attach(). The governor paces that loop's snapshot streams.
  void set_governor(std::size_t loop, kv::ForegroundGovernor& governor);
  /// Likewise. The histogram receives the time of each durable write of that loop's Raft logs.
  void set_sync_latency(std::size_t loop, Histogram& histogram);
  /// See strong::Host. Call it on that loop.
  std::vector<WorkTracker::Mark> fenced_writes(std::size_t loop);
  /// Likewise. See strong::LoopService.
  void set_interceptor(std::size_t loop, strong::WriteInterceptor& interceptor);

  // These take effect on each loop soon, in the order of the calls.
  void attach(const strong::HostStorage& storage);
  void detach();
  void refresh();

  /// See strong::ReplicaSet::discard().
  Task<bool> discard(engine::Damage damage);
  /// See strong::ReplicaSet::repair().
  void repair(const std::vector<std::string>& keys);
  /// See strong::Replica::trim_log().
  Task<bool> trim_logs();
  /// Hands the leaderships over, and waits for that until `deadline` on `clock`.
  Task<void> retire(Clock& clock, Instant deadline);
  Task<void> close();
  strong::Report report() const;
  /// Any thread. Whether a host rejects writes for a lack of space.
  bool is_disk_full() const;
  /// Any thread. The free space below which they do; 0 without replicas.
  std::uint64_t reserve_bytes() const;

 private:
  struct PerLoop;
  void on_each_host(const std::function<void(strong::Host&)>& action);
  Task<bool> holds_on_each_host(Task<bool> (*condition)(strong::Host&));

  std::vector<std::unique_ptr<strong::Host>> hosts_;
  std::vector<std::unique_ptr<PerLoop>> loops_;
};

}  // namespace ouro::node
