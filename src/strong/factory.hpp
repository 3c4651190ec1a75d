// Creates the state machine of a shard's leader and the service of a data loop.
#pragma once

#include "strong/service.hpp"

#include <memory>

namespace ouro {
class Loop;
}
namespace ouro::cluster {
class Metadata;
}

namespace ouro::strong {

class Leadership;
class Router;
class ShardMachine;

/// A MachineFactory.
std::unique_ptr<ShardMachine> make_machine(Leadership& leadership);

class LoopService : public Service {
 public:
  /// Stops retrying and waits for background calls to the router. Required before destruction.
  virtual Task<void> close() = 0;
};

/// All arguments outlive the service.
std::unique_ptr<LoopService> make_service(Router& router, const cluster::Metadata& metadata,
                                          Loop& loop);

}  // namespace ouro::strong
