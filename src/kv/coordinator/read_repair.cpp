#include "kv/coordinator/read_repair.hpp"

#include "kv/wire/call.hpp"
#include "kv/wire/wire.hpp"

#include <chrono>
#include <utility>

namespace ouro::kv {

Task<Status> repair_replica(const Collaborators& with, NodeId node, AddressedFrame repair,
                            RepairReason reason) {
  // Repairs are worth as much as a write and have nobody waiting for them.
  constexpr Duration repair_time = std::chrono::seconds(5);
  with.statistics.read_repairs[reason].add();
  if (node == with.self) return with.homes.apply(std::move(repair));
  const ApplyOrder order{repair.epoch, std::move(repair.data_key), repair.arc.n,
                         std::move(repair.frame)};
  return call(with.loop.peers(), node, PeerLane::foreground, order,
              with.loop.clock().now() + repair_time);
}

}  // namespace ouro::kv
