#include "kv/model/targets.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>

namespace ouro::kv {
namespace {

constexpr Duration time_that_counts = std::chrono::milliseconds(1);
// What a second round counts for at most: rather an answer that may be old than a much slower one.
constexpr Duration worth_a_round = std::chrono::milliseconds(10);

/// Small differences do not count: else all keys' reads would go to one node, until it is slower.
void sort_by_time(std::span<NodeId> nodes, NodeId self, const Expected& expected,
                  const Behind& behind) {
  struct Candidate {
    NodeId node;
    Duration time;
    bool behind;
  };
  // Asked once: the estimates may change meanwhile.
  boost::container::small_vector<Candidate, NodeList::static_capacity> candidates;
  Duration quickest = worth_a_round;  // of the other nodes that are not behind
  for (const NodeId node : nodes) {
    candidates.push_back({node, expected(node), node != self && behind && behind(node)});
    const Candidate& last = candidates.back();
    if (node != self && !last.behind) quickest = std::min(quickest, last.time);
  }
  // What the others have and this one has not is asked for again.
  for (Candidate& each : candidates)
    if (each.behind) each.time = 2 * std::max(each.time, quickest) + time_that_counts;
  const auto rank = [](const Candidate& candidate) {
    return std::bit_width(static_cast<std::uint64_t>(candidate.time / time_that_counts));
  };
  if (std::ranges::is_sorted(candidates, {}, rank)) return;
  std::ranges::stable_sort(candidates, {}, rank);
  std::ranges::transform(candidates, nodes.begin(), &Candidate::node);
}

}  // namespace

NodeList order_for_read(std::span<const NodeId> preference_list, NodeId self,
                        const Reachable& reachable, const Expected& expected,
                        const Behind& behind) {
  NodeList order, away;
  if (std::ranges::find(preference_list, self) != preference_list.end()) order.push_back(self);
  for (const NodeId node : preference_list)
    if (node != self) (reachable(node) ? order : away).push_back(node);
  sort_by_time(std::span(order.data(), order.size()), self, expected, behind);
  for (const NodeId node : away) order.push_back(node);
  return order;
}

NodeList write_coordinators(std::span<const NodeId> preference_list, NodeId self,
                            const Reachable& reachable) {
  NodeList candidates;
  for (const NodeId node : preference_list)
    if (node == self || reachable(node)) candidates.push_back(node);
  return candidates;
}

}  // namespace ouro::kv
