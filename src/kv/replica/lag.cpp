#include "kv/replica/lag.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

/// Comparisons come every second, and an answer may take two.
constexpr Duration out_of_touch = std::chrono::seconds(4);
constexpr Instant never{};

}  // namespace

void Lag::look(NodeId peer, std::span<const ArcId> shared, Instant now) {
  const auto heard = heard_.find(peer);
  if (heard != heard_.end() && now - heard->second < out_of_touch) return;
  std::map<ArcId, Instant>& open = open_[peer];
  const std::size_t before = open.size();
  for (const ArcId arc : shared) open[arc] = never;
  changed_ = changed_ || open.size() != before;
}

void Lag::compared(NodeId peer, ArcId arc, const Missing& here, Instant now) {
  heard_[peer] = now;
  const auto open = open_.find(peer);
  if (open == open_.end()) return;
  const auto first = open->second.find(arc);
  if (first == open->second.end()) return;
  // There is always something on its way; what counts is what was missing when contact came back.
  const bool arrived = here.empty() || (first->second != never && here.since() > first->second);
  if (first->second == never) first->second = now;
  if (!arrived) return;
  open->second.erase(first);
  changed_ = true;
}

void Lag::keep(const std::map<NodeId, std::vector<ArcId>>& shared) {
  for (auto& [peer, open] : open_) {
    const auto now = shared.find(peer);
    std::map<ArcId, Instant> kept;
    if (now != shared.end())
      for (const ArcId arc : now->second)
        if (const auto known = open.find(arc); known != open.end()) kept.insert(*known);
    changed_ = changed_ || kept.size() != open.size();
    open = std::move(kept);
  }
}

void Lag::publish() {
  if (!std::exchange(changed_, false)) return;
  auto peers = std::make_shared<Peers>();
  for (const auto& [peer, arcs] : open_)
    for (const auto& [arc, first] : arcs) (*peers)[arc].push_back(peer);
  any_ = !peers->empty();
  published_.publish(std::move(peers));
}

bool Lag::behind(ArcId arc, const std::function<bool(NodeId)>& reachable) const {
  if (!any_) return false;
  const auto peers = published_.read();
  if (peers.get() == nullptr) return false;
  const auto found = peers->find(arc);
  return found != peers->end() && std::ranges::any_of(found->second, reachable);
}

bool Lag::any_behind(const std::function<bool(NodeId)>& reachable) const {
  if (!any_) return false;
  const auto peers = published_.read();
  return peers.get() != nullptr && std::ranges::any_of(*peers, [&](const auto& arc) {
           return std::ranges::any_of(arc.second, reachable);
         });
}

}  // namespace ouro::kv
