#include "kv/model/targets.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <string>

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

std::size_t quorum_size(unsigned requested, std::size_t replicas) {
  if (requested == all_of_each) return replicas;
  return requested != 0 && requested != majority_of_each ? requested : replicas / 2 + 1;
}

std::size_t capped_quorum(unsigned requested, std::size_t replicas) {
  return std::min(quorum_size(requested, replicas), replicas);
}

Outcome<std::size_t> checked_quorum(std::string_view name, std::optional<unsigned> requested,
                                    unsigned bucket_default, std::size_t replicas) {
  const std::size_t size =
      requested == 0U ? 0 : quorum_size(requested.value_or(bucket_default), replicas);
  if (size >= 1 && size <= replicas) return size;
  Failure failure;
  failure.code = FailureCode::invalid_argument;
  failure.detail = std::string(name) + " is " + std::to_string(size) + " but must be from 1 to " +
                   std::to_string(replicas) + ", the number of replicas of this key";
  if (!requested)
    failure.detail += "; the value comes from the bucket's properties, so change it there";
  return failure;
}

Outcome<ReadDemands> read_demands(const Get& request, const cluster::BucketProperties& bucket,
                                  std::size_t replicas) {
  const Outcome<std::size_t> r = checked_quorum("r", request.r, bucket.r, replicas);
  if (!r) return r.error();
  ReadDemands demands{*r, request.pr.value_or(bucket.pr)};
  if (demands.pr > 0) {
    const Outcome<std::size_t> pr = checked_quorum("pr", request.pr, bucket.pr, replicas);
    if (!pr) return pr.error();
    demands.pr = *pr;
  }
  if (request.r && request.pr && request.pr != majority_of_each && demands.pr > *r) {
    Failure failure;
    failure.detail = "pr is " + std::to_string(demands.pr) + " and r is " + std::to_string(*r) +
                     ", but pr must not exceed r: raise r or lower pr";
    return failure;
  }
  demands.r = std::max(demands.r, demands.pr);
  return demands;
}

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
