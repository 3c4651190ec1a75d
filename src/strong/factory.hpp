// Creates the state machine of a shard's leader and the service of a data loop.
#pragma once

#include "strong/service.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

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

/// The bytes of the client's key and value in a row; nothing for other kinds of row. Any thread.
std::optional<std::uint64_t> client_bytes(std::string_view key, std::string_view value);

class LoopService : public Service {
 public:
  /// Before the first request. `interceptor` outlives all requests.
  virtual void set_interceptor(WriteInterceptor& interceptor) = 0;
  /// Stops retrying and waits for background calls to the router. Required before destruction.
  virtual Task<void> close() = 0;
};

/// All arguments outlive the service.
std::unique_ptr<LoopService> make_service(Router& router, const cluster::Metadata& metadata,
                                          Loop& loop);

}  // namespace ouro::strong
