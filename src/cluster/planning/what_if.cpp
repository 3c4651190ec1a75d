#include "cluster/planning/what_if.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr std::size_t buckets_shown = 100;
const Origin imagined{"what-if", 0};

Outage outage_of(const State& state, const ArcLists& lists, unsigned family,
                 const std::set<NodeId>& down) {
  const unsigned n = lists.n(family);
  Outage outage;
  outage.n = n;
  outage.defaults = state.defaults.n == n;
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && bucket.properties.n == n && !state.strong.contains(name) &&
        outage.buckets.size() < buckets_shown)
      outage.buckets.push_back(name);
  const QuorumNeeds needs(state, n);
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
    const ListPair pair = lists.lists(arc, family);
    const auto left = [&](const std::vector<NodeId>& list) {
      return static_cast<int>(std::ranges::count_if(list, [&](NodeId node) {
        const Member* const known = member(state, node);
        return !down.contains(node) && known != nullptr && !known->lost;
      }));
    };
    const std::vector<NodeId>& read = pair.reads();
    const int there = left(read);
    if (there < static_cast<int>(read.size())) ++outage.weakened;
    if (there == 0) outage.no_replica.push_back(arc);
    if (there < needs.reads(read.size())) outage.no_reads.push_back(arc);
    // While an arc moves a write needs a quorum of either list.
    const bool both = pair.phase == ArcPhase::write_both || pair.phase == ArcPhase::read_new;
    const auto misses = [&](const std::vector<NodeId>& list) {
      return left(list) < needs.writes(list.size());
    };
    if (misses(read) || (both && (misses(pair.old_list) || misses(pair.new_list))))
      outage.no_writes.push_back(arc);
  }
  return outage;
}

Registration registration_of(std::size_t number) {
  Registration registration;
  registration.instance = registration.run = ~std::uint64_t{0} - number;
  registration.boot = 1;
  registration.host = "new";
  registration.http_port = registration.peer_port = 1;
  return registration;
}

}  // namespace

std::vector<Outage> outages(const State& state, const std::set<NodeId>& down) {
  const ArcLists lists(state);
  std::vector<Outage> all;
  for (const unsigned family : lists.examples())
    all.push_back(outage_of(state, lists, family, down));
  return all;
}

Result<State> imagine(const State& state, const std::vector<Seat>& join,
                      const std::vector<NodeId>& leave) {
  State next = state;
  std::size_t number = 0;
  for (const Seat& seat : join) {
    std::string name;
    do name = "new" + std::to_string(++number);
    while (member_named(next, name));
    Registration registration = registration_of(number);
    registration.features = {next.feature_level, next.feature_level};
    const Command command{Join{std::move(registration), std::move(name), seat}, imagined};
    if (const Result<Applied> joined = apply(next, command); !joined) return joined.error();
  }
  for (const NodeId node : leave)
    if (const Result<Applied> left = apply(next, {StageLeave{node}, imagined}); !left)
      return left.error();
  return next;
}

}  // namespace ouro::cluster
