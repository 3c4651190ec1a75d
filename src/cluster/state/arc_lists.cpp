#include "cluster/state/arc_lists.hpp"

#include "base/feature.hpp"
#include "cluster/state/families.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace ouro::cluster {
namespace {

// In `from` and not in `other`, ascending.
std::vector<NodeId> difference(std::vector<NodeId> from, std::vector<NodeId> other) {
  std::ranges::sort(from);
  std::ranges::sort(other);
  std::vector<NodeId> rest;
  std::ranges::set_difference(from, other, std::back_inserter(rest));
  return rest;
}

}  // namespace

ArcLists::ArcLists(const State& state) : old_(all_rings(state.table)) {
  for (const auto& [node, member] : state.members)
    if (member.lost) lost_.insert(node);
  if (state.change) {
    new_ = all_rings(state.change->target);
    phases_.reserve(state.change->arcs.size());
    for (const ArcMove& arc : state.change->arcs) phases_.push_back(arc.phase);
  }
  add_families(state, state.change ? state.change->target : state.table);
  if (state.change && state.change->bucket) {
    const BucketProperties before = bucket(state, state.change->bucket->name);
    const BucketProperties& after = state.change->bucket->properties;
    const auto move = [&](unsigned number) {
      Family& family = families_[number];
      family.after = effective_layout(after, state.table.first);
      family.all_receive = before.regions != after.regions && family.before != family.after;
    };
    move(after.family());
    families_[after.family()].quorums = QuorumChange(before, after);
    if (state.change->bucket->name.empty())
      for (const auto& [name, bucket] : bucket_classes(state))
        if (!bucket.dropped && follows_defaults(bucket.properties, after))
          move(bucket.properties.family());
  }
  if (state.change) count_holders(state);
  find_examples();
}

ArcLists::ArcLists(const State& state, const Table& after)
    : old_(all_rings(state.table)), new_(all_rings(after)) {
  add_families(state, after);
  find_examples();
}

void ArcLists::add_families(const State& state, const Table& after) {
  for (const Table* const table : {&state.table, &after})
    for (const auto& [node, seat] : table->seats)
      if (seat.region != RegionId{}) regions_.emplace(node, seat.region);
  const auto add = [&](const BucketProperties& bucket) {
    const auto [at, is_new] = families_.try_emplace(bucket.family());
    if (!is_new) return;
    Family& family = at->second;
    family.before = effective_layout(bucket, state.table.first);
    family.after = remaining_layout(
        bucket, after.first, [&](RegionId region) { return owners_in(after, region) != nullptr; });
    family.all_receive = family.before != family.after;
  };
  add(state.defaults);
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped) add(bucket.properties);
  for (const RegionId region : internal_regions(state, after))
    add(internal_properties(state.defaults, region));
}

void ArcLists::count_holders(const State& state) {
  std::map<RegionId, std::size_t> nodes;  // in every arc
  for (const auto& [region, ring] : new_)
    nodes[region] = ring.preference_list(0, StateLimits::n).size();
  const auto raise = [&](const BucketProperties& bucket) {
    if (bucket.conflicts == Conflicts::strong && !bucket.regions.empty()) return;  // not in arcs
    Family& family = families_.at(bucket.family());
    for (const RegionReplicas& part : family.after) {
      const std::size_t list = std::min<std::size_t>(part.n, nodes[part.region]);
      std::size_t& holders = family.holders[part.region];
      // No change waits for more than a majority: the rest may be dead.
      holders = std::max(holders, std::min(votes(bucket.w, list), votes(0, list)));
    }
  };
  raise(state.defaults);
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped) raise(bucket.properties);
  for (const RegionId region : internal_regions(state, state.change->target))
    raise(internal_properties(state.defaults, region));
}

// Internal families have the highest numbers, so they are examples only of lists that no other has.
void ArcLists::find_examples() {
  std::set<std::tuple<Layout, Layout, std::map<RegionId, std::size_t>>> seen;
  for (const auto& [number, family] : families_) {
    all_.insert(number);
    if (family.quorums || seen.emplace(family.before, family.after, family.holders).second)
      examples_.push_back(number);
  }
}

ListPair ArcLists::lists(ring::Arc arc, unsigned family) const {
  ListPair pair;
  const Family& layouts = families_.at(family);
  pair.old_list = list_of(old_, layouts.before, arc);
  pair.new_list = new_.empty() ? pair.old_list : list_of(new_, layouts.after, arc);
  if (!phases_.empty()) pair.phase = phases_.at(arc);
  return pair;
}

std::vector<NodeId> ArcLists::in_region(std::vector<NodeId> list, RegionId region) const {
  std::erase_if(list, [&](NodeId node) {
    const auto at = regions_.find(node);
    return (at != regions_.end() ? at->second : RegionId{}) != region;
  });
  return list;
}

std::size_t ArcLists::holders(unsigned family, RegionId region) const {
  const std::map<RegionId, std::size_t>& holders = families_.at(family).holders;
  const auto at = holders.find(region);
  return at != holders.end() ? at->second : 0;
}

// Of the whole lists, and of each region if there are several.
std::vector<ListSizes> ArcLists::sizes(const ListPair& pair, const Family& family) const {
  const auto measure = [](const std::vector<NodeId>& before, const std::vector<NodeId>& after) {
    return ListSizes{before.size(), after.size(), difference(after, before).size()};
  };
  std::vector<ListSizes> all{measure(pair.old_list, pair.new_list)};
  if (family.after.size() > 1)
    for (const RegionReplicas& part : family.after)
      all.push_back(
          measure(in_region(pair.old_list, part.region), in_region(pair.new_list, part.region)));
  return all;
}

std::vector<NodeId> ArcLists::arrivals(ring::Arc arc, unsigned family) const {
  ListPair pair = lists(arc, family);
  return difference(std::move(pair.new_list), std::move(pair.old_list));
}

std::vector<NodeId> ArcLists::receivers(ring::Arc arc, unsigned family) const {
  if (new_.empty()) return {};
  const ListPair pair = lists(arc, family);
  std::vector<NodeId> arrivals = difference(pair.new_list, pair.old_list);
  const Family& changes = families_.at(family);
  const auto may_miss = [&](const ListSizes& list) {
    return list.after < list.before || (changes.quorums && changes.quorums->may_miss(list));
  };
  const bool all = changes.all_receive || std::ranges::any_of(arrivals, is_lost()) ||
                   std::ranges::any_of(sizes(pair, changes), may_miss);
  return all ? difference(pair.new_list, {}) : arrivals;
}

std::vector<NodeId> ArcLists::witnesses(ring::Arc arc, unsigned family) const {
  const ListPair pair = lists(arc, family);
  const std::vector<NodeId> leaving = difference(pair.old_list, pair.new_list);
  if (leaving.empty()) return {};
  const std::vector<NodeId> receiving = receivers(arc, family);
  std::vector<NodeId> staying;
  for (const RegionReplicas& part : new_layout(family)) {
    if (in_region(receiving, part.region).size() >= holders(family, part.region) ||
        in_region(leaving, part.region).empty())
      continue;
    std::ranges::copy(in_region(pair.new_list, part.region), std::back_inserter(staying));
  }
  return difference(std::move(staying), receiving);
}

bool ArcLists::fetches(NodeId node, ring::Arc arc, unsigned family) const {
  return std::ranges::binary_search(receivers(arc, family), node) ||
         std::ranges::binary_search(witnesses(arc, family), node);
}

std::vector<NodeId> ArcLists::outgoing(ring::Arc arc, unsigned family) const {
  ListPair pair = lists(arc, family);
  return difference(std::move(pair.old_list), std::move(pair.new_list));
}

std::set<NodeId> ArcLists::receivers(ring::Arc arc) const {
  std::set<NodeId> all;
  for (const unsigned family : examples_) {
    const std::vector<NodeId> some = receivers(arc, family);
    all.insert(some.begin(), some.end());
  }
  return all;
}

std::set<NodeId> ArcLists::outgoing(ring::Arc arc) const {
  std::set<NodeId> all;
  for (const unsigned family : examples_) {
    const std::vector<NodeId> some = outgoing(arc, family);
    all.insert(some.begin(), some.end());
  }
  return all;
}

bool ArcLists::stands_still() const {
  if (phases_.empty() || lost_.empty()) return false;
  const auto ends = [&](const std::vector<NodeId>& from, const std::vector<NodeId>& to) {
    return std::ranges::all_of(to, is_lost()) && !std::ranges::all_of(from, is_lost());
  };
  // The lists of a family have the same length in every arc.
  const auto may_end = [&](unsigned family) {
    return lists(0, family).new_list.size() <= lost_.size();
  };
  if (std::ranges::none_of(examples_, may_end)) return false;
  bool onward = false;
  for (ring::Arc arc = 0; arc < phases_.size(); ++arc) {
    for (const unsigned family : examples_) {
      const ListPair pair = lists(arc, family);
      if (pair.reads_new() && ends(pair.new_list, pair.old_list)) return false;
      if (!pair.reads_new() && ends(pair.old_list, pair.new_list)) onward = true;
    }
  }
  return onward;
}

bool ArcLists::moves_between_regions() const {
  const auto lacks = [](const Layout& layout) {
    return [&layout](const RegionReplicas& part) {
      return std::ranges::count(layout, part.region, &RegionReplicas::region) == 0;
    };
  };
  return std::ranges::any_of(families_, [&](const auto& entry) {
    const Family& family = entry.second;
    return std::ranges::any_of(family.before, lacks(family.after)) &&
           std::ranges::any_of(family.after, lacks(family.before));
  });
}

bool ArcLists::is_regional_move(ring::Arc arc, unsigned family) const {
  const Family& changes = families_.at(family);
  if (changes.all_receive || changes.quorums || changes.after.size() < 2) return false;
  return std::ranges::all_of(sizes(lists(arc, family), changes),
                             [](const ListSizes& list) { return list.before == list.after; });
}

bool ArcLists::changes(ring::Arc arc, unsigned family) const {
  const Family& changes = families_.at(family);
  if (!changes.all_receive && !changes.quorums) {
    const ListPair pair = lists(arc, family);
    return !std::ranges::is_permutation(pair.old_list, pair.new_list);
  }
  if (!receivers(arc, family).empty() || !outgoing(arc, family).empty()) return true;
  return changes.quorums &&
         std::ranges::any_of(sizes(lists(arc, family), changes), [&](const ListSizes& list) {
           return changes.quorums && changes.quorums->may_lag(list.before);
         });
}

bool ArcLists::changes(ring::Arc arc) const {
  return std::ranges::any_of(examples_, [&](unsigned family) { return changes(arc, family); });
}

std::vector<ring::Arc> ArcLists::changing() const {
  std::vector<ring::Arc> arcs;
  for (ring::Arc arc = 0; arc < old_.begin()->second.arc_count(); ++arc)
    if (changes(arc)) arcs.push_back(arc);
  return arcs;
}

std::vector<NodeId> uncovered(const State& state, const ArcLists& lists, ring::Arc arc) {
  if (!state.change) return {};
  const std::map<NodeId, std::uint64_t>& covered = state.change->arcs.at(arc).covered;
  std::set<NodeId> missing;
  const auto add = [&](const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) {
      const Member* const known = member(state, node);
      if (!covered.contains(node) && known != nullptr && !known->lost) missing.insert(node);
    }
  };
  for (const unsigned family : lists.examples()) {
    const std::vector<NodeId> receivers = lists.receivers(arc, family);
    add(receivers);
    const std::vector<NodeId> witnesses = lists.witnesses(arc, family);
    for (const RegionReplicas& part : lists.new_layout(family)) {
      const std::vector<NodeId> local = lists.in_region(witnesses, part.region);
      const auto have = lists.in_region(receivers, part.region).size() +
                        static_cast<std::size_t>(std::ranges::count_if(
                            local, [&](NodeId node) { return covered.contains(node); }));
      if (have < lists.holders(family, part.region)) add(local);
    }
  }
  return {missing.begin(), missing.end()};
}

std::set<NodeId> excused_owners(const State& state, const ListPair& pair, ring::Arc arc) {
  std::set<NodeId> excused;
  if (!has_automatic_change(state) || !supports(state.feature_level, Feature::absent_replicas))
    return excused;
  for (const NodeId node : pair.old_list) {
    const auto absent = state.autopilot.absent.find(node);
    if (std::ranges::count(pair.new_list, node) > 0 ||
        (absent != state.autopilot.absent.end() && absent->second.contains(arc)))
      excused.insert(node);
  }
  return excused;
}

Progress progress(const State& state, const ArcLists& lists) {
  Progress progress;
  if (!state.change) return progress;
  for (const ring::Arc arc : lists.changing()) {
    switch (state.change->arcs[arc].phase) {
      case ArcPhase::before:
        ++progress.before;
        break;
      case ArcPhase::write_both:
        ++progress.write_both;
        break;
      case ArcPhase::read_new:
        ++progress.read_new;
        break;
      case ArcPhase::after:
        ++progress.after;
        break;
    }
  }
  return progress;
}

}  // namespace ouro::cluster
