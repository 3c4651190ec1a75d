#include "cluster/relay/route_table.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {

std::vector<Route> RouteTable::update(const Links& links, Instant now) {
  if (remote_ != links.remote) remote_ = links.remote;
  std::erase_if(targets_, [&links](const auto& entry) {
    return !std::ranges::binary_search(links.down, entry.first);
  });
  std::vector<std::pair<Instant, NodeId>> due;
  for (const NodeId node : links.down) {
    const auto [entry, is_new] = targets_.try_emplace(node);
    Target& target = entry->second;
    if (is_new || (target.via && !std::ranges::binary_search(links.up, *target.via)))
      lose_route(target, now);
    if (target.due <= now && !is_probing(node)) due.emplace_back(target.due, node);
  }
  std::ranges::sort(due);

  std::vector<Route> probes;
  for (const auto& [since, node] : due) {
    if (links.up.empty() || probes_.size() + search_fanout > probes_max) break;
    if (remote_.contains(node) && probes_.size() + search_fanout > probes_max / 2) continue;
    for (const NodeId via : next_relays(node, links.up, now))
      if (probes_.insert({node, via}).second) probes.push_back({node, via});
  }
  return probes;
}

bool RouteTable::is_detour(Route route) const {
  const RegionLink* const link = link_to(remote_, route.via);
  return link != nullptr && link != link_to(remote_, route.target);
}

std::vector<NodeId> RouteTable::next_relays(NodeId node, const std::vector<NodeId>& up,
                                            Instant now) {
  Target& target = targets_.at(node);
  std::vector<NodeId> near;
  std::vector<NodeId> detours;
  for (const NodeId via : up) (is_detour({node, via}) ? detours : near).push_back(via);
  const auto next_of = [this](const std::vector<NodeId>& relays, std::size_t& turn) {
    return relays[(offset_ + turn++) % relays.size()];
  };
  if (target.via) {
    target.due = now + refresh_interval;
    if (near.empty() || !is_detour({node, *target.via})) return {*target.via};
    return {*target.via, next_of(near, target.tried)};
  }
  target.due = now + target.pause;
  target.pause = std::min(2 * target.pause, search_pause_max);
  std::vector<NodeId> relays;
  const std::optional<NodeId> suggested = std::exchange(target.suggested, std::nullopt);
  const bool may_detour = !detours.empty() && target.searched >= near.size();
  if (suggested && std::ranges::binary_search(may_detour ? up : near, *suggested))
    relays.push_back(*suggested);
  if (may_detour) relays.push_back(next_of(detours, target.detours_tried));
  // During a cut between regions every loop searches for every member beyond it.
  const bool is_cut = remote_.contains(node) && target.searched >= up.size();
  const std::size_t count = is_cut ? relays.size() + 1 : search_fanout;
  for (; !near.empty() && relays.size() < count; ++target.searched)
    relays.push_back(next_of(near, target.tried));
  return relays;
}

void RouteTable::probed(Route route, Outcome outcome, Instant now) {
  const std::size_t ended = probes_.erase(route);
  check(ended == 1);
  const auto found = targets_.find(route.target);
  if (found == targets_.end()) return;
  Target& target = found->second;
  if (outcome == Outcome::answered && !target.via) {
    target.via = route.via;
    target.routed_since = now;
    target.due = now + refresh_interval;
  } else if (outcome == Outcome::answered && target.via && !is_detour(route) &&
             is_detour({route.target, *target.via})) {
    target.via = route.via;
  } else if (outcome == Outcome::failed && target.via == route.via) {
    lose_route(target, now);
  }
}

void RouteTable::suggest(Route route, Instant now) {
  const auto found = targets_.find(route.target);
  if (found == targets_.end() || found->second.via) return;
  found->second.suggested = route.via;
  found->second.due = std::min(found->second.due, now);
}

std::optional<NodeId> RouteTable::relay_for(NodeId target) const {
  const auto found = targets_.find(target);
  return found == targets_.end() ? std::nullopt : found->second.via;
}

std::vector<Route> RouteTable::lasting(Instant now) const {
  std::vector<Route> routes;
  for (const auto& [node, target] : targets_)
    if (target.via && now - target.routed_since >= lasting_time)
      routes.push_back({node, *target.via});
  return routes;
}

void RouteTable::lose_route(Target& target, Instant now) {
  target.via.reset();
  target.due = now;
  target.pause = search_pause_min;
  target.searched = 0;
}

bool RouteTable::is_probing(NodeId target) const {
  const auto first = probes_.lower_bound({target, NodeId{}});
  return first != probes_.end() && first->target == target;
}

}  // namespace ouro::cluster
