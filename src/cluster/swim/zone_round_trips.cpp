#include "cluster/swim/zone_round_trips.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::cluster::swim {

void ZoneRoundTrips::set_zones(Zones zones, NodeId self) {
  const std::string own = zones[self];
  std::erase_if(zones, [&own](const auto& entry) { return entry.second == own; });
  remote_ = std::move(zones);
  std::set<std::string_view> in_use;
  for (const auto& [member, zone] : remote_) in_use.insert(zone);
  std::erase_if(slices_, [&in_use](const auto& entry) { return !in_use.contains(entry.first); });
}

void ZoneRoundTrips::add(NodeId member, Duration median, Instant now) {
  const auto zone = remote_.find(member);
  if (zone == remote_.end()) return;
  std::deque<Slice>& slices = slices_[zone->second];
  if (slices.empty() || now - slices.back().begun >= slice_length) slices.push_back({now, median});
  slices.back().lowest = std::min(slices.back().lowest, median);
  while (now - slices.front().begun >= window) slices.pop_front();
}

Duration ZoneRoundTrips::usual(NodeId member) const {
  const auto zone = remote_.find(member);
  const auto slices = zone == remote_.end() ? slices_.end() : slices_.find(zone->second);
  if (slices == slices_.end()) return {};
  return std::min(usual_max, std::ranges::min(slices->second, {}, &Slice::lowest).lowest);
}

}  // namespace ouro::cluster::swim
