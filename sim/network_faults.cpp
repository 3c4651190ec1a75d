// What tests do to the roads.
#include "sim/network.hpp"

#include <algorithm>

namespace ouro::sim {

void Network::cut(NodeId from, NodeId to) {
  cuts_.emplace(from, to);
  roads_changed();
}

void Network::mend(NodeId from, NodeId to) {
  cuts_.erase({from, to});
  roads_changed();
}

void Network::partition(const std::set<NodeId>& one, const std::set<NodeId>& other) {
  for (const NodeId a : one)
    for (const NodeId b : other) {
      cuts_.emplace(a, b);
      cuts_.emplace(b, a);
    }
  roads_changed();
}

void Network::unite(const std::set<NodeId>& one, const std::set<NodeId>& other) {
  for (const NodeId a : one)
    for (const NodeId b : other) {
      cuts_.erase({a, b});
      cuts_.erase({b, a});
    }
  roads_changed();
}

void Network::cut_sites(Site from, Site to, Duration time) {
  Instant& until = site_links_[{from, to}].cut_until;
  until = time == Duration::max() ? Instant::max() : std::max(until, scheduler_.now() + time);
  roads_changed();
  if (until != Instant::max())
    scheduler_.add(life_, until, Scheduler::Handler([this] { roads_changed(); }));
}

void Network::mend_sites(Site from, Site to) {
  site_links_[{from, to}].cut_until = {};
  roads_changed();
}

void Network::narrow_sites(Site from, Site to, std::uint64_t bytes_per_second, Duration time) {
  SiteWay& way = site_links_[{from, to}];
  way.narrow_rate = bytes_per_second;
  way.narrow_until = scheduler_.now() + time;
}

void Network::isolate(NodeId node) {
  isolated_.insert(node);
  roads_changed();
}

void Network::clog(NodeId from, NodeId to, Duration time) {
  Instant& until = clogged_until_[{from, to}];
  until = std::max(until, scheduler_.now() + time);
  roads_changed();
  scheduler_.add(life_, until, Scheduler::Handler([this] { roads_changed(); }));
}

void Network::stall(NodeId node, Duration time) {
  Instant& until = stalled_until_[node];
  until = std::max(until, scheduler_.now() + time);
  roads_changed();
  scheduler_.add(life_, until, Scheduler::Handler([this] { roads_changed(); }));
}

void Network::filter(NodeId from, NodeId to, Duration time) {
  Instant& until = filtered_until_[{from, to}];
  until = std::max(until, scheduler_.now() + time);
  roads_changed();
  scheduler_.add(life_, until, Scheduler::Handler([this] { roads_changed(); }));
}

void Network::set_round_trip(NodeId a, NodeId b, Duration time) {
  added_delays_[{a, b}] = added_delays_[{b, a}] = time / 2;
}

void Network::set_quality(NodeId from, NodeId to, LinkQuality quality) {
  qualities_[{from, to}] = quality;
}

void Network::set_quality(LinkQuality quality) {
  qualities_.clear();
  options_.quality = quality;
}

void Network::break_connections(NodeId a, NodeId b) {
  for (const auto& [id, connection] : connections_) {
    const NodeId x = connection.nodes[0], y = connection.nodes[1];
    if ((x == a && y == b) || (x == b && y == a)) reset(id);
  }
}

void Network::heal() {
  cuts_.clear();
  isolated_.clear();
  clogged_until_.clear();
  stalled_until_.clear();
  filtered_until_.clear();
  added_delays_.clear();
  qualities_.clear();
  for (auto& [sites, way] : site_links_) way.cut_until = way.narrow_until = {};
  options_.quality.reset_per_million = 0;
  options_.quality.corrupt_per_million = 0;
  roads_changed();
}

bool Network::blocked(NodeId from, NodeId to) const {
  if (cuts_.contains({from, to}) || isolated_.contains(from) || isolated_.contains(to)) return true;
  if (!site_links_.empty()) {
    const auto way = site_links_.find({site_of(from), site_of(to)});
    if (way != site_links_.end() && way->second.cut_until > scheduler_.now()) return true;
  }
  const auto stalled = [&](NodeId node) {
    const auto found = stalled_until_.find(node);
    return found != stalled_until_.end() && found->second > scheduler_.now();
  };
  if (!stalled_until_.empty() && (stalled(from) || stalled(to))) return true;
  const auto clogged = clogged_until_.find({from, to});
  return clogged != clogged_until_.end() && clogged->second > scheduler_.now();
}

bool Network::filtered(NodeId from, NodeId to) const {
  const auto found = filtered_until_.find({from, to});
  return found != filtered_until_.end() && found->second > scheduler_.now();
}

bool Network::connects(NodeId from, NodeId to) const {
  return !blocked(from, to) && !blocked(to, from) && !filtered(from, to);
}

bool Network::blocked_towards(const Connection& connection, int end) const {
  return blocked(connection.nodes[1 - end], connection.nodes[end]) ||
         filtered(connection.nodes[0], connection.nodes[1]);
}

const LinkQuality& Network::quality(NodeId from, NodeId to) const {
  const auto found = qualities_.find({from, to});
  return found == qualities_.end() ? options_.quality : found->second;
}

}  // namespace ouro::sim
