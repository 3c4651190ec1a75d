#include "strong/host/shard_members.hpp"

#include "raft/quorum.hpp"

#include <algorithm>

namespace ouro::strong {
namespace {

MemberSigns signs_of(const GroupSigns& group, NodeId node) {
  const auto at = group.members.find(node);
  return at == group.members.end() ? MemberSigns() : at->second;
}

bool is_wanted(const GroupSigns& group, NodeId node) {
  return std::ranges::find(group.wanted, node) != group.wanted.end();
}

raft::Members next_members(const GroupSigns& group) {
  const raft::Configuration& now = group.configuration;
  raft::Members next;
  std::size_t responding = 0;
  for (const NodeId node : group.wanted) {
    const MemberSigns signs = signs_of(group, node);
    const bool votes = !signs.forgot && (now.is_voter(node) || signs.caught_up);
    (votes ? next.voters : next.learners).push_back(node);
    if (votes && signs.caught_up) ++responding;
  }
  const bool complete = next.learners.empty() && 2 * responding > group.wanted.size();
  for (const NodeId node : now.voters)
    if (!is_wanted(group, node) && !signs_of(group, node).forgot &&
        (!complete || node == group.self))
      next.voters.push_back(node);
  std::ranges::sort(next.voters);
  std::ranges::sort(next.learners);
  return next;
}

NodeId next_leader(const GroupSigns& group) {
  const bool must_go = signs_of(group, group.self).declines ||
                       (!is_wanted(group, group.self) && group.configuration.learners.empty());
  for (const NodeId node : group.wanted) {
    const MemberSigns signs = signs_of(group, node);
    const bool able = group.configuration.is_voter(node) && signs.caught_up && !signs.declines;
    const bool preferred = group.may_yield && node == group.wanted.front();
    if (node != group.self && able && (must_go || preferred)) return node;
  }
  return raft::no_node;
}

NodeId any_successor(const GroupSigns& group) {
  for (const NodeId node : group.configuration.voters)
    if (node != group.self && signs_of(group, node).caught_up) return node;
  return raft::no_node;
}

}  // namespace

MemberStep next_member_step(const GroupSigns& group) {
  const raft::Configuration& now = group.configuration;
  if (const NodeId successor = group.incomplete ? any_successor(group) : raft::no_node;
      successor != raft::no_node)
    return {.kind = MemberStep::Kind::transfer, .successor = successor};
  MemberStep step;
  step.members = next_members(group);
  if (step.members.voters != now.voters || step.members.learners != now.learners) {
    step.kind = MemberStep::Kind::change;
    return step;
  }
  step.settled = now.learners.empty() && now.voters.size() == group.wanted.size();
  step.successor = next_leader(group);
  if (step.successor != raft::no_node) step.kind = MemberStep::Kind::transfer;
  return step;
}

std::vector<NodeId> indispensable_full_voters(const raft::Configuration& configuration,
                                              const std::set<NodeId>& able,
                                              const std::set<NodeId>& full) {
  std::set<NodeId> with_room;
  std::vector<NodeId> without;
  for (const NodeId node : able) {
    if (!full.contains(node))
      with_room.insert(node);
    else if (configuration.is_voter(node))
      without.push_back(node);
  }
  return raft::is_majority(configuration, with_room) ? std::vector<NodeId>() : without;
}

}  // namespace ouro::strong
