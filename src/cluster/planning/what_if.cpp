#include "cluster/planning/what_if.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/quorum_needs.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

constexpr std::size_t buckets_shown = 100;
const Origin imagined{"what-if", 0};

Outage outage_of(const State& state, const ArcLists& lists, unsigned family,
                 const QuorumNeeds& needs, const QuorumNeeds::IsUp& is_up) {
  Outage outage;
  outage.n = lists.n(family);
  if (has_regions(state)) outage.regions = lists.layout(family);
  outage.scope = needs.scope();
  outage.region = needs.region();
  outage.defaults = needs.includes(state.defaults);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && outage.buckets.size() < buckets_shown &&
        needs.includes(bucket.properties) && !state.strong.contains(name))
      outage.buckets.push_back(name);
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
    const ListPair pair = lists.lists(arc, family);
    const std::vector<NodeId>& read = pair.reads();
    std::vector<NodeId> counted;
    for (const std::span<const NodeId> part : needs.lists(read))
      counted.insert(counted.end(), part.begin(), part.end());
    if (!std::ranges::all_of(counted, is_up)) ++outage.weakened;
    if (std::ranges::none_of(counted, is_up)) outage.no_replica.push_back(arc);
    if (needs.spare_for_reads(read, is_up) < 0) outage.no_reads.push_back(arc);
    // While an arc moves a write needs a quorum of either list.
    const bool both = pair.phase == ArcPhase::write_both || pair.phase == ArcPhase::read_new;
    const auto misses = [&](const std::vector<NodeId>& list) {
      return needs.spare_for_writes(list, is_up) < 0;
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
  const QuorumNeeds::IsUp is_up = [&](NodeId node) {
    const Member* const known = member(state, node);
    return !down.contains(node) && known != nullptr && !known->lost;
  };
  for (const unsigned family : lists.examples()) {
    if (is_internal_family(family)) continue;
    for (const QuorumNeeds& needs : QuorumNeeds::of(state, lists.layout(family)))
      all.push_back(outage_of(state, lists, family, needs, is_up));
  }
  return all;
}

Result<State> imagine(const State& state, const std::vector<Seat>& join,
                      const std::vector<NodeId>& leave, const std::vector<std::string>& regions) {
  State next = state;
  std::size_t number = 0;
  for (std::size_t i = 0; i < join.size(); ++i) {
    std::string name;
    do name = "new" + std::to_string(++number);
    while (member_named(next, name));
    Registration registration = registration_of(number);
    registration.features = {next.feature_level, next.feature_level};
    const Command command{Join{std::move(registration),
                               std::move(name),
                               join[i],
                               {},
                               i < regions.size() ? regions[i] : ""},
                          imagined};
    if (const Result<Applied> joined = apply(next, command); !joined) return joined.error();
  }
  for (const NodeId node : leave)
    if (const Result<Applied> left = apply(next, {StageLeave{node}, imagined}); !left)
      return left.error();
  return next;
}

}  // namespace ouro::cluster
