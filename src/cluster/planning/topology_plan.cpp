#include "cluster/planning/topology_plan.hpp"

#include "cluster/planning/bucket_quorums.hpp"
#include "cluster/planning/plan_warnings.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/next_owners.hpp"
#include "cluster/state/plan_hash.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

using Shares = std::map<NodeId, NodeShare>;
using Links = std::map<std::pair<NodeId, NodeId>, PlannedLink>;

std::uint64_t size_of(const PlanKnowledge& knowledge, unsigned n, ring::Arc arc) {
  const auto at = knowledge.sizes.find(n);
  return at != knowledge.sizes.end() && arc < at->second.size() ? at->second[arc] : 0;
}

/// Error denied if the change would leave fewer nodes than a quorum that can be met now. Taking a
/// lost node out is always allowed: such a quorum fails already.
Status check_bucket_quorums(const State& state, const std::vector<NodeId>& owners) {
  const auto lost = [&](const auto& seat) { return state.members.at(seat.first).lost; };
  if (std::ranges::any_of(state.table.seats, lost)) return {};
  const UnmetQuorums unmet =
      oversized_quorums(state, owner_count({owners, {}}), owner_count(state.table));
  if (unmet.count == 0) return {};
  const UnmetQuorum& first = unmet.listed.front();
  std::string message = describe(first) + ", but this change would reduce the replica count to " +
                        std::to_string(first.available) + ". Lower it first (" +
                        lowering_command(first) + "), or keep more nodes";
  if (unmet.count > 1)
    message += ". Further quorums that are too large: " + std::to_string(unmet.count - 1);
  return Error{ErrorCode::denied, std::move(message)};
}

class Explainer {
 public:
  Explainer(const State& state, std::vector<NodeId> target, const PlanKnowledge& knowledge)
      : state_(state),
        knowledge_(knowledge),
        after_{std::move(target), seats_after(state)},
        lists_(state, after_) {}

  TopologyPlan run() {
    plan_.hash = plan_hash(state_, after_.owners);
    plan_.epoch = state_.epoch;
    plan_.actions = state_.staged;
    for (const unsigned family : lists_.families())
      for (ring::Arc arc = 0; arc < state_.arc_count(); ++arc) add(arc, family);
    for (const NodeId owner : state_.table.owners) ++before_shares_[owner].arcs;
    for (const NodeId owner : after_.owners) ++after_shares_[owner].arcs;
    collect();
    plan_.quorums = planned_quorums(state_, lists_, knowledge_.silent);
    plan_.warnings = plan_warnings(state_, after_, lists_, plan_.quorums, knowledge_.silent);
    plan_.target = std::move(after_.owners);
    return std::move(plan_);
  }

 private:
  void add(ring::Arc arc, unsigned n) {
    const ListPair pair = lists_.lists(arc, n);
    const std::uint64_t bytes = size_of(knowledge_, n, arc);
    const auto share = [bytes](NodeShare& of) {
      ++of.replicas;
      of.bytes += bytes;
    };
    for (const NodeId node : pair.old_list) share(before_shares_[node]);
    for (const NodeId node : pair.new_list) share(after_shares_[node]);
    const std::vector<NodeId> arrivals = lists_.arrivals(arc, n);
    const std::vector<NodeId> receivers = lists_.receivers(arc, n);
    const std::vector<NodeId> outgoing = lists_.outgoing(arc, n);
    if (arrivals.empty() && outgoing.empty()) return;

    PlannedArc& planned = arcs_[arc];
    planned.arc = arc;
    planned.receivers.insert(receivers.begin(), receivers.end());
    planned.outgoing.insert(outgoing.begin(), outgoing.end());
    planned.bytes += bytes * arrivals.size();
    for (const NodeId to : arrivals) {
      const NodeId from = source(pair.old_list, to);
      PlannedLink& link = links_[{from, to}];
      link.from = from;
      link.to = to;
      add_transfer(costs_, knowledge_, n, arc, {from, to});
      ++link.replicas;
      link.bytes += bytes;
      ++plan_.replicas;
      plan_.bytes += bytes;
    }
  }

  // Of those that seem alive the first in the receiver's zone, or else the first.
  NodeId source(const std::vector<NodeId>& owners, NodeId to) const {
    const std::string& zone = after_.seats.at(to).zone;
    const auto rank = [&](NodeId node) {
      const bool away = knowledge_.silent.contains(node) || state_.members.at(node).lost;
      return std::pair(away, state_.table.seats.at(node).zone != zone);
    };
    return *std::ranges::min_element(owners, {}, rank);
  }

  void collect() {
    for (auto& [arc, planned] : arcs_) plan_.arcs.push_back(std::move(planned));
    for (const auto& [ends, link] : links_) plan_.links.push_back(link);
    plan_.measured = !knowledge_.sizes.empty();
    plan_.seconds = transfer_seconds(costs_, knowledge_);
    std::set<NodeId> nodes;
    for (const auto& [node, seat] : state_.table.seats) nodes.insert(node);
    for (const auto& [node, seat] : after_.seats) nodes.insert(node);
    for (const NodeId node : nodes)
      plan_.nodes.push_back({node, before_shares_[node], after_shares_[node]});
  }

  const State& state_;
  const PlanKnowledge& knowledge_;
  Table after_;
  ArcLists lists_;
  TopologyPlan plan_;
  std::map<ring::Arc, PlannedArc> arcs_;
  Links links_;
  TransferCosts costs_;
  Shares before_shares_;
  Shares after_shares_;
};

}  // namespace

Result<TopologyPlan> plan_change(const State& state, const PlanKnowledge& knowledge) {
  if (state.change)
    return Error{ErrorCode::busy,
                 "a topology change is running: wait for it to finish, or abort it"};
  for (const auto& [node, seat] : seats_after(state))
    if (state.members.at(node).lost)
      return Error{ErrorCode::denied, title(state, node) +
                                          " was declared lost but would remain a member: stage its "
                                          "removal or replacement (or unstage its join)"};
  const auto sizes = knowledge.sizes.find(state.defaults.n);
  const Result<NextOwners> next = next_owners(
      state, sizes == knowledge.sizes.end() ? std::vector<std::uint64_t>{} : sizes->second);
  if (!next) return next.error();
  if (state.staged.empty() && next->owners == state.table.owners)
    return Error{
        ErrorCode::invalid_argument,
        "nothing is staged and no arc would move: stage a join, leave, replacement, weight "
        "or zone first"};
  if (const Status met = check_bucket_quorums(state, next->owners); !met) return met.error();
  TopologyPlan plan = explain_plan(state, next->owners, knowledge);
  plan.binding = next->binding;
  return plan;
}

TopologyPlan explain_plan(const State& state, std::vector<NodeId> target,
                          const PlanKnowledge& knowledge) {
  return Explainer(state, std::move(target), knowledge).run();
}

Outstanding outstanding(const State& state, const PlanKnowledge& knowledge) {
  Outstanding left;
  left.measured = !knowledge.sizes.empty();
  if (!state.change) return left;
  const ArcLists lists(state);
  TransferCosts costs;
  for (ring::Arc arc = 0; arc < state.arc_count(); ++arc) {
    const ArcPhase phase = state.change->arcs[arc].phase;
    if (phase != ArcPhase::before && phase != ArcPhase::write_both) continue;
    const std::set<NodeId> receivers = lists.receivers(arc);
    std::vector<NodeId> waited_for = uncovered(state, lists, arc);
    // Witnesses have the data.
    std::erase_if(waited_for, [&](NodeId node) { return !receivers.contains(node); });
    for (const NodeId node : waited_for) {
      Outstanding::Receiver& receiver = left.receivers[node];
      ++receiver.arcs;
      for (const unsigned family : lists.families()) {
        if (!std::ranges::binary_search(lists.arrivals(arc, family), node)) continue;
        receiver.bytes += size_of(knowledge, family, arc);
        const NodeId from = lists.lists(arc, family).old_list.front();
        add_transfer(costs, knowledge, family, arc, {from, node});
      }
    }
    if (!waited_for.empty()) ++left.arcs;
  }
  for (const auto& [node, receiver] : left.receivers) left.bytes += receiver.bytes;
  left.seconds = left.arcs == 0 ? 0 : transfer_seconds(costs, knowledge);
  return left;
}

CommitPlan commit_of(const TopologyPlan& plan) { return {plan.hash, plan.target}; }

}  // namespace ouro::cluster
