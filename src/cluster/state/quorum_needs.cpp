#include "cluster/state/quorum_needs.hpp"

#include "cluster/state/families.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace ouro::cluster {
namespace {

// The smallest quorum that a bucket of the family counts in such a list; `least` if none is
// smaller.
std::size_t least_quorum(const State& state, unsigned family, unsigned BucketProperties::*wanted,
                         const std::pair<std::size_t, Span>& list, std::size_t least) {
  const auto [size, span] = list;
  if (state.defaults.family() == family || is_internal_family(family))
    least = std::min(least, votes(state.defaults.*wanted, size));
  for (const auto& [name, bucket] : bucket_classes(state)) {
    if (bucket.dropped || bucket.properties.family() != family) continue;
    // Any request may ask for a majority of the whole list.
    const bool counts = span == Span::region || bucket.properties.scope == Scope::global;
    least = std::min(least, votes(counts ? bucket.properties.*wanted : 0, size));
  }
  return least;
}

template <class Visit>
void for_each_with_layout(const State& state, const Layout& layout, Visit visit) {
  const auto offer = [&](const BucketProperties& bucket) {
    if (bucket.regions.empty() ? layout == Layout{{state.table.first, bucket.n}}
                               : layout == bucket.regions)
      visit(bucket);
  };
  offer(state.defaults);
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped) offer(bucket.properties);
}

}  // namespace

std::size_t QuorumChange::reads(const Quorums& quorums, Of of, std::size_t list) {
  return of == Of::holders ? votes(quorums.r, list) : std::min<std::size_t>(quorums.pr, list);
}

std::size_t QuorumChange::writes(const Quorums& quorums, Of of, std::size_t list) {
  return of == Of::holders ? votes(quorums.w, list) : std::min<std::size_t>(quorums.pw, list);
}

bool QuorumChange::may_miss(const ListSizes& lists) const {
  const auto misses = [&](Of of) {
    const std::size_t asked = reads(after_, of, lists.after);
    if (asked + writes(after_, of, lists.after) <= lists.after) return false;
    // Not what W is now: it may have been raised, and what was written before is on no more nodes
    // for that. All that reads were promised to find is on as many as they need to find it.
    const std::size_t found = reads(before_, of, lists.before);
    const bool promised = found + writes(before_, of, lists.before) > lists.before;
    const std::size_t have = promised ? lists.before + 1 - found : 0;
    const std::size_t gone = lists.before + lists.arrivals - lists.after;
    const std::size_t stay = (have > gone ? have - gone : 0) + lists.arrivals;
    return asked + stay <= lists.after;
  };
  return misses(Of::holders) || misses(Of::primaries);
}

bool QuorumChange::may_lag(std::size_t list) const {
  const auto lags = [&](Of of) {
    const std::size_t have = writes(after_, of, list);
    return reads(after_, of, list) + have > list && reads(before_, of, list) + have <= list;
  };
  return lags(Of::holders) || lags(Of::primaries);
}

std::size_t least_writes(const State& state, unsigned family, std::size_t list, Span span) {
  return least_quorum(state, family, &BucketProperties::w, {list, span}, list);
}

std::size_t least_reads(const State& state, unsigned family, std::size_t list, Span span) {
  const bool defaults = state.defaults.family() == family;
  return least_quorum(state, family, &BucketProperties::r, {list, span},
                      votes(defaults ? state.defaults.r : 0, list));
}

std::size_t owners_to_meet(const State& state, unsigned family, std::size_t list, Span span) {
  return std::max(majority_of(list), list + 1 - least_writes(state, family, list, span));
}

std::vector<CountedList> counted_lists(const State& state, std::span<const NodeId> list) {
  std::vector<CountedList> lists;
  for (const std::span<const NodeId> part : by_region(state, list))
    lists.push_back({{part.begin(), part.end()}, Span::region});
  if (lists.size() > 1) lists.push_back({{list.begin(), list.end()}, Span::regions});
  return lists;
}

bool has_lost_regional_majority(const ListParts& parts,
                                const std::function<bool(NodeId)>& is_lost) {
  return std::ranges::any_of(parts, [&](std::span<const NodeId> part) {
    return 2 * std::ranges::count_if(part, is_lost) > std::ssize(part);
  });
}

std::vector<SourceQuorum> source_quorums(const State& state, unsigned family,
                                         std::span<const NodeId> old_list,
                                         const std::set<NodeId>& excused) {
  std::vector<SourceQuorum> quorums;
  if (keyless_families(state).contains(family)) return quorums;
  const auto is_lost = [&state](NodeId node) {
    const Member* const known = member(state, node);
    return known == nullptr || known->lost;
  };
  const bool needs_all = has_lost_regional_majority(by_region(state, old_list), is_lost);
  for (CountedList& list : counted_lists(state, old_list)) {
    const std::size_t needed = needs_all && list.span == Span::regions
                                   ? list.nodes.size()
                                   : owners_to_meet(state, family, list.nodes.size(), list.span);
    std::vector<NodeId> required = list.nodes;
    std::erase_if(required, [&excused](NodeId node) { return excused.contains(node); });
    const bool spares_one =
        !needs_all && needed > 1 && needed == list.nodes.size() && required.size() < needed;
    if (spares_one && !required.empty()) quorums.push_back({required, required.size()});
    quorums.push_back({std::move(list.nodes), spares_one ? needed - 1 : needed});
  }
  return quorums;
}

QuorumNeeds::QuorumNeeds(const State& state, Layout layout, Scope scope,
                         std::optional<RegionId> region)
    : state_(&state), layout_(std::move(layout)), scope_(scope), region_(region) {
  for_each_with_layout(state, layout_, [this](const BucketProperties& bucket) {
    if (layout_.size() > 1 && (bucket.scope != scope_ || bucket.conflicts == Conflicts::strong))
      return;
    reads_.insert(bucket.r);
    writes_.insert(bucket.w);
  });
}

std::vector<QuorumNeeds> QuorumNeeds::of(const State& state, const Layout& layout) {
  if (layout.size() == 1) return {QuorumNeeds(state, layout, Scope::local, std::nullopt)};
  std::vector<QuorumNeeds> all;
  for (const RegionReplicas& part : layout)
    all.push_back(QuorumNeeds(state, layout, Scope::local, part.region));
  for (const Scope scope : {Scope::global, Scope::each})
    all.push_back(QuorumNeeds(state, layout, scope, std::nullopt));
  std::erase_if(all, [](const QuorumNeeds& needs) { return needs.reads_.empty(); });
  return all;
}

bool QuorumNeeds::includes(const BucketProperties& bucket) const {
  return effective_layout(bucket, state_->table.first) == layout_ &&
         (layout_.size() == 1 || bucket.scope == scope_);
}

Quorums QuorumNeeds::resolve(std::span<const NodeId> list, Quorum wanted) const {
  RegionOf regions;
  if (has_regions(*state_)) regions = [this](NodeId node) { return region_of(*state_, node); };
  BucketProperties bucket;
  bucket.w = wanted;
  return resolve_quorums(regions, ArcPlacement::of(list, bucket),
                         {Access::write, {}, {}, scope_, region_.value_or(state_->table.first)});
}

ListParts QuorumNeeds::lists(std::span<const NodeId> list) const {
  const Quorums quorums = resolve(list, quorum_majority);
  ListParts parts;
  for (const QuorumList& counted : quorums.lists) parts.push_back(counted.replicas);
  return parts;
}

int QuorumNeeds::spare_for_reads(std::span<const NodeId> list, const IsUp& is_up) const {
  return spare(list, is_up, reads_);
}

int QuorumNeeds::spare_for_writes(std::span<const NodeId> list, const IsUp& is_up) const {
  return spare(list, is_up, writes_);
}

int QuorumNeeds::spare(std::span<const NodeId> list, const IsUp& is_up,
                       const std::set<unsigned>& quorums) const {
  int least = std::numeric_limits<int>::max();
  for (const Quorum wanted : quorums) {
    const Quorums resolved = resolve(list, wanted);
    for (const QuorumList& counted : resolved.lists) {
      const std::size_t needed = resolved.error.empty() ? counted.votes : std::max(wanted, 1U);
      const auto up = std::ranges::count_if(counted.replicas, is_up);
      least = std::min(least, static_cast<int>(up) - static_cast<int>(needed));
    }
  }
  return least;
}

}  // namespace ouro::cluster
