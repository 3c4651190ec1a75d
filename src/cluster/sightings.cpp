#include "cluster/sightings.hpp"

namespace ouro::cluster {

void Sightings::look(const LivenessView& view, Instant now) {
  const auto is_gone = [&](const auto& entry) {
    return entry.first != self_ && view.find(entry.first) == nullptr;
  };
  std::erase_if(members_, is_gone);
  std::erase_if(timers_, is_gone);
  timers_[self_].observe(node_health(swim::State::alive, view.own_health), now);
  for (const MemberLiveness& member : view.members) {
    const bool alive = member.state == swim::State::alive;
    if (alive && member.incarnation == 0) continue;
    timers_[member.id].observe(node_health(member.state, member.health), now);
    Past& past = members_[member.id];
    const Sighting seen{now, member.state, alive && member.degraded()};
    const bool same =
        !past.empty() && past.back().state == seen.state && past.back().degraded == seen.degraded;
    if (same) continue;
    past.push_back(seen);
    if (past.size() > changes_max) past.pop_front();
  }
}

HealthAge Sightings::health(NodeId node, Instant now) const {
  const auto timer = timers_.find(node);
  return timer != timers_.end() ? timer->second.at(now) : HealthAge();
}

}  // namespace ouro::cluster
