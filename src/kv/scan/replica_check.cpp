#include "kv/scan/replica_check.hpp"

#include <string>

namespace ouro::kv {
namespace {

Error stale(const std::string& what) {
  return {ErrorCode::stale_epoch, what + ": retry at the latest epoch"};
}

}  // namespace

Status check_replica(const cluster::View& view, const AskedArcs& asked, NodeId self) {
  if (view.epoch() < asked.epoch || view.ring().arc_count() != asked.arc_count)
    return stale("the nodes do not agree on the ring yet");
  for (const ring::Arc arc : asked.arcs) {
    if (arc >= asked.arc_count) return stale("there is no such arc");
    if (asked.epoch < view.changed_at(arc) || !view.replicas(arc, asked.n).contains(self))
      return stale("this node does not hold arc " + std::to_string(arc) + " for that epoch");
  }
  return {};
}

}  // namespace ouro::kv
