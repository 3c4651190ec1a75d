#include "cluster/relay/region_links.hpp"

#include "cluster/state/view.hpp"
#include "cluster/swim/liveness_view.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {

RegionLinks::RegionLinks() { published_.publish(std::make_shared<const Entries>()); }

bool RegionLinks::update(const View& view, NodeId self) {
  Entries entries;
  RemotePeers remote;
  for (const Node& node : view.nodes()) {
    if (view.same_region(node.id, self)) continue;
    Entry& entry = entries[node.region];
    if (const auto known = entries_.find(node.region); known != entries_.end())
      entry = known->second;
    if (!entry.link) entry.link = std::make_shared<RegionLink>();
    entry.link->set_bulk_rate(bulk_rate_);
    remote.emplace(node.id, entry.link);
  }
  if (remote == remote_) return false;
  remote_ = std::move(remote);
  entries_ = std::move(entries);
  published_.publish(std::make_shared<const Entries>(entries_));
  return true;
}

void RegionLinks::measure(const LivenessView& liveness) {
  if (entries_.empty()) return;
  for (auto& [region, entry] : entries_) {
    entry.round_trip = {};
    for (const MemberLiveness& member : liveness.members) {
      if (link_to(remote_, member.id) != entry.link.get()) continue;
      entry.link->set_round_trip(member.distance);
      if (member.state != swim::State::alive || member.round_trip_median == Duration()) continue;
      if (entry.round_trip == Duration() || member.round_trip_median < entry.round_trip)
        entry.round_trip = member.round_trip_median;
    }
  }
  published_.publish(std::make_shared<const Entries>(entries_));
}

void RegionLinks::set_bulk_rate(std::uint64_t rate) {
  bulk_rate_ = rate;
  for (const auto& [region, entry] : entries_) entry.link->set_bulk_rate(rate);
}

std::vector<RegionTraffic> RegionLinks::traffic() const {
  std::vector<RegionTraffic> all;
  const std::shared_ptr<const Entries> entries = published_.share();
  for (const auto& [region, entry] : *entries)
    all.push_back({region, entry.link->bytes_sent.value(), entry.link->bytes_received.value(),
                   entry.round_trip});
  return all;
}

}  // namespace ouro::cluster
