// Tells the other members when this node's storage is impaired, and ends the node after a disk
// error if RestartPolicy says so.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "engine/maintenance.hpp"
#include "node/storage.hpp"
#include "node/upkeep/restart_policy.hpp"
#include "node/upkeep/stall_detector.hpp"
#include "runtime/nursery.hpp"
#include "runtime/world.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace ouro::node {

class Control;

/// The health of the open database whose writes are worst off. On the control loop.
engine::Health worst_write_health(const Storage& storage);

/// For use on the control loop. Borrows its parts.
class DiskMonitor {
 public:
  struct Parts {
    Loop& loop;
    const Storage& storage;
    Control& control;
    NodeId self;
    std::string directory;                ///< The node's.
    std::function<bool()> is_incomplete;  ///< Whether arcs are still to be loaded or rebuilt.
    std::function<bool()> is_serving;     ///< False until it has all its arcs after the start.
    std::function<void(Error)> exit;      ///< Called at most once, with code io.
    std::function<void()> stall_changed;  ///< Called when stalled() changes.
  };
  explicit DiskMonitor(Parts parts);

  void start();
  /// The node is shutting down, so it needs no restart.
  void retire() { retired_ = true; }
  Task<void> close();

  /// Applies the policy now. Returns what to do about failed storage; empty if it has not failed.
  std::string check_failure();
  /// Whether the writes of a database hang.
  bool stalled() const { return stalled_; }

 private:
  Task<void> run();
  Task<void> record_run();
  void check_stalls();
  void report_health();
  Survivors survivors() const;

  Parts parts_;
  const std::string marker_;
  bool recorded_;  // the marker exists
  RestartPolicy policy_;
  unsigned impaired_looks_ = 0;  // in a row
  std::string remedy_;
  std::map<std::string, StallDetector> stalls_;  // by database
  bool stalled_ = false, retired_ = false, closing_ = false;
  std::unique_ptr<Timer> timer_, record_timer_;
  Nursery nursery_;  // last: what runs in it refers to all of the above
};

}  // namespace ouro::node
