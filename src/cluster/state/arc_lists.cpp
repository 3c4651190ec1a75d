#include "cluster/state/arc_lists.hpp"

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

ArcLists::ArcLists(const State& state) : old_(ring_of(state.table, state.epoch)) {
  for (const auto& [node, member] : state.members)
    if (member.lost) lost_.insert(node);
  for (const auto& [family, n] : cluster::families(state)) families_[family] = {n, n};
  if (state.change) {
    new_.emplace(ring_of(state.change->target, state.epoch));
    phases_.reserve(state.change->arcs.size());
    for (const ArcMove& arc : state.change->arcs) phases_.push_back(arc.phase);
  }
  if (state.change && state.change->bucket) {
    const BucketProperties& after = state.change->bucket->properties;
    Family& family = families_[after.family()];
    family.after = after.n;
    family.quorums = QuorumChange(bucket(state, state.change->bucket->name), after);
  }
  if (new_) count_holders(state);
  find_examples();
}

ArcLists::ArcLists(const State& state, const Table& after)
    : old_(ring_of(state.table, 0)), new_(ring_of(after, 0)) {
  for (const auto& [family, n] : cluster::families(state)) families_[family] = {n, n};
  find_examples();
}

// In one pass: there may be very many buckets.
void ArcLists::count_holders(const State& state) {
  const std::size_t nodes = new_->preference_list(0, StateLimits::n).size();  // in every arc
  const auto raise = [&](const BucketProperties& bucket) {
    Family& family = families_.at(bucket.family());
    const std::size_t list = std::min<std::size_t>(family.after, nodes);
    // No change waits for more than a majority: the rest may be dead.
    family.holders = std::max(family.holders, std::min(votes(bucket.w, list), votes(0, list)));
  };
  raise(state.defaults);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped) raise(bucket.properties);
}

void ArcLists::find_examples() {
  std::set<std::tuple<unsigned, unsigned, std::size_t>> seen;
  for (const auto& [number, family] : families_) {
    all_.insert(number);
    if (family.quorums || seen.emplace(family.before, family.after, family.holders).second)
      examples_.push_back(number);
  }
}

ListPair ArcLists::lists(ring::Arc arc, unsigned family) const {
  ListPair pair;
  const Family& counts = families_.at(family);
  pair.old_list = old_.preference_list(arc, counts.before);
  pair.new_list = new_ ? new_->preference_list(arc, counts.after) : pair.old_list;
  if (!phases_.empty()) pair.phase = phases_.at(arc);
  return pair;
}

std::vector<NodeId> ArcLists::arrivals(ring::Arc arc, unsigned family) const {
  ListPair pair = lists(arc, family);
  return difference(std::move(pair.new_list), std::move(pair.old_list));
}

std::vector<NodeId> ArcLists::receivers(ring::Arc arc, unsigned family) const {
  if (!new_) return {};
  const auto [old_list, new_list, phase] = lists(arc, family);
  std::vector<NodeId> arrivals = difference(new_list, old_list);
  const std::optional<QuorumChange>& quorums = families_.at(family).quorums;
  const bool all =
      new_list.size() < old_list.size() || std::ranges::any_of(arrivals, is_lost()) ||
      (quorums && quorums->may_miss({old_list.size(), new_list.size(), arrivals.size()}));
  return all ? difference(new_list, {}) : arrivals;
}

std::vector<NodeId> ArcLists::witnesses(ring::Arc arc, unsigned family) const {
  const std::vector<NodeId> receiving = receivers(arc, family);
  if (receiving.size() >= holders(family) || outgoing(arc, family).empty()) return {};
  return difference(lists(arc, family).new_list, receiving);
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

bool ArcLists::changes(ring::Arc arc) const {
  return std::ranges::any_of(examples_, [&](unsigned family) {
    if (!receivers(arc, family).empty() || !outgoing(arc, family).empty()) return true;
    const std::optional<QuorumChange>& quorums = families_.at(family).quorums;
    return quorums && quorums->may_lag(lists(arc, family).old_list.size());
  });
}

std::vector<ring::Arc> ArcLists::changing() const {
  std::vector<ring::Arc> arcs;
  for (ring::Arc arc = 0; arc < old_.arc_count(); ++arc)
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
    const auto have = static_cast<std::size_t>(
        std::ranges::count_if(witnesses, [&](NodeId node) { return covered.contains(node); }));
    if (receivers.size() + have < lists.holders(family)) add(witnesses);
  }
  return {missing.begin(), missing.end()};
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
