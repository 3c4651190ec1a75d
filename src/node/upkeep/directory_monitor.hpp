// Ends the node when the path of its data directory, or of a database, names another directory.
#pragma once

#include "base/file_system.hpp"
#include "base/lane.hpp"
#include "base/result.hpp"
#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <functional>

namespace ouro::node {

/// The pins keep the other directory unharmed. The exit limits the writes that the next start will
/// not find. For use on the control loop. Borrows its parts.
class DirectoryMonitor final : public Worker {
 public:
  struct Parts {
    Loop& loop;
    FileSystem& files;
    Lane& lane;
    /// Called at most once, with code denied: a drain would acknowledge further writes.
    std::function<void(Error)> exit;
  };
  explicit DirectoryMonitor(Parts parts);

 private:
  Task<WorkerStep> step() override;

  Parts parts_;
};

}  // namespace ouro::node
