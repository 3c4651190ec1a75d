// Detects a database whose writes hang instead of failing, as on a detached network volume.
#pragma once

#include "base/lane.hpp"

#include <atomic>
#include <cstdint>
#include <memory>

namespace ouro::node {

/// Posts an empty job to a database's commit lane, and counts the looks for which neither that job
/// nor any commit completes. It does no I/O. Counting looks instead of time means that a pause of
/// the whole process is no stall. For use on one thread.
class StallDetector {
 public:
  static constexpr unsigned stalled_looks_min = 20;

  /// Call once a second. `commits` is the number that the database has completed.
  void look(Lane& lane, std::uint64_t commits) {
    const bool progressed = commits != commits_;
    commits_ = commits;
    if (queued_->load()) {
      looks_ = progressed ? 0 : looks_ + 1;
      return;
    }
    looks_ = 0;
    if (progressed) return;
    queued_->store(true);
    lane.post([queued = queued_] { queued->store(false); });
  }

  bool stalled() const { return looks_ >= stalled_looks_min; }

 private:
  // Shared, because the lane may run the job after this is destroyed.
  std::shared_ptr<std::atomic<bool>> queued_ = std::make_shared<std::atomic<bool>>(false);
  std::uint64_t commits_ = 0;
  unsigned looks_ = 0;
};

}  // namespace ouro::node
