#include "kv/transfer/drop_queue.hpp"

#include "kv/storage/transfer_scan.hpp"

#include <utility>

namespace ouro::kv {

void DropQueue::add(ArcId arc, Epoch changed_at, Instant now) {
  arcs_[arc] = changed_at;
  last_added_ = now;
}

bool DropQueue::contains(ArcId arc, Epoch changed_at) const {
  const auto queued = arcs_.find(arc);
  return queued != arcs_.end() && queued->second == changed_at;
}

std::vector<engine::Range> DropQueue::ranges() const {
  std::vector<engine::Range> all;
  all.reserve(arcs_.size());
  for (const auto& [arc, changed_at] : arcs_) all.push_back(arc_range(arc));
  return all;
}

std::map<ArcId, Epoch> DropQueue::take_due(const Signals& signals) {
  const bool awaits_retry = signals.retrying && signals.now - last_added_ < retry_wait_max;
  const bool due = !(signals.more_will_leave || awaits_retry) || signals.disk_full ||
                   signals.cost.freed >= 2 * signals.cost.rewritten ||
                   signals.now - last_added_ >= stall_max;
  if (!due) return {};
  return std::exchange(arcs_, {});
}

}  // namespace ouro::kv
