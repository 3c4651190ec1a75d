// Deletes the old databases of a node that has joined again, once every arc has a majority up.
#pragma once

#include "runtime/worker.hpp"
#include "runtime/world.hpp"

#include <string>
#include <utility>

namespace ouro::node {

class Control;

/// For use on the control loop. Borrows its parts.
class RejoinCleaner final : public Worker {
 public:
  struct Parts {
    World& world;
    const Control& control;
    Lane& lane;
    std::string directory;
  };

  explicit RejoinCleaner(Parts parts)
      : Worker("rejoin_cleanup", parts.world.control()), parts_(std::move(parts)) {}

 private:
  Task<WorkerStep> step() override;
  [[nodiscard]] bool has_majorities() const;

  Parts parts_;
};

}  // namespace ouro::node
