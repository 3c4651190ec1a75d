#include "cluster/planning/topology_plan.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/planning/bucket_quorums.hpp"
#include "cluster/planning/likely_copies.hpp"
#include "cluster/planning/plan_warnings.hpp"
#include "cluster/planning/voters.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/next_owners.hpp"
#include "cluster/state/plan_hash.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

using Shares = std::map<NodeId, NodeShare>;
using Links = std::map<std::pair<NodeId, NodeId>, PlannedLink>;

/// Error denied if the change would leave fewer nodes than a quorum that can be met now. Taking a
/// lost node out is always allowed: such a quorum fails already.
Status check_bucket_quorums(const State& state, const Table& after) {
  const auto lost = [&](const auto& seat) { return state.members.at(seat.first).lost; };
  if (std::ranges::any_of(state.table.seats, lost)) return {};
  const UnmetQuorums unmet = oversized_quorums(state, after, &state.table);
  if (unmet.count == 0) return {};
  const UnmetQuorum& first = unmet.listed.front();
  std::string message = describe(first) + ", but this change would reduce the replica count to " +
                        std::to_string(first.available) + ". Lower it first (" +
                        lowering_command(first) + "), or keep more nodes";
  if (unmet.count > 1)
    message += ". Further quorums that are too large: " + std::to_string(unmet.count - 1);
  return Error{ErrorCode::denied, std::move(message)};
}

/// As choose_voters() would decide if all seats of `after` were healthy.
void plan_votes(PlannedRegions& regions, const State& state, const Table& after,
                const std::set<NodeId>& voters) {
  std::vector<VoterCandidate> candidates;
  for (const auto& [node, seat] : after.seats)
    if (!state.members.at(node).lost)
      candidates.push_back(
          {node, seat.zone, VoterHealth::healthy, voters.contains(node), seat.region});
  for (const VoterCandidate& candidate : candidates) regions.voters[candidate.region] = 0;
  const std::vector<NodeId> chosen = choose_voters(std::move(candidates), after.first);
  for (const NodeId node : chosen) ++regions.voters[after.seats.at(node).region];
  for (const auto& [region, count] : regions.voters)
    if (2 * count > chosen.size()) regions.majority = region;
}

class Explainer {
 public:
  Explainer(const State& state, Table after, ArcLists lists, const PlanKnowledge& knowledge)
      : state_(state), knowledge_(knowledge), after_(std::move(after)), lists_(std::move(lists)) {}

  TopologyPlan run() {
    plan_.epoch = state_.epoch;
    plan_.measured = !knowledge_.sizes.empty();
    for (const unsigned family : lists_.families())
      for (ring::Arc arc = 0; arc < state_.arc_count(); ++arc) add(arc, family);
    count_arcs(state_.table, before_shares_);
    count_arcs(after_, after_shares_);
    collect();
    plan_.quorums = planned_quorums(state_, lists_, knowledge_.silent);
    plan_.warnings = plan_warnings(state_, after_, lists_, plan_.quorums, knowledge_.silent);
    if (has_regions(state_)) describe_regions();
    plan_.target = std::move(after_.owners);
    plan_.other_targets = std::move(after_.other_owners);
    return std::move(plan_);
  }

 private:
  static void count_arcs(const Table& table, Shares& shares) {
    for (const NodeId owner : table.owners) ++shares[owner].arcs;
    for (const auto& [region, owners] : table.other_owners)
      for (const NodeId owner : owners) ++shares[owner].arcs;
  }

  void describe_regions() {
    PlannedRegions& regions = plan_.regions;
    for (const auto& [ends, crossing] : crossings_) regions.crossings.push_back(crossing);
    if (after_.first != state_.table.first) {
      regions.new_first = after_.first;
      plan_.warnings.push_back(
          "region " + std::string(region_name(state_, after_.first)) +
          " becomes the first region, which stores the buckets without regions");
    }
    // Also reveals a mistyped name.
    std::set<RegionId> seated;
    for (const auto& [node, seat] : state_.table.seats) seated.insert(seat.region);
    for (const auto& [node, seat] : after_.seats)
      if (seated.insert(seat.region).second)
        plan_.warnings.push_back(title(state_, node) + " adds the new region " +
                                 std::string(region_name(state_, seat.region)));
    for (const auto& [node, action] : state_.staged)
      if (!state_.table.seats.contains(node) && action.origin.who == joined_without_region)
        plan_.warnings.push_back(
            title(state_, node) +
            " was started without --region, and would store the keys of region " +
            std::string(region_name(state_, action.seat.region)) +
            ": if it runs elsewhere, unstage it, and start it with --region and an empty "
            "directory");
    plan_votes(regions, state_, after_, knowledge_.voters);
    if (!regions.majority || regions.voters.size() < 2) return;
    plan_.warnings.push_back(
        "region " + std::string(region_name(state_, *regions.majority)) +
        " will hold the metadata majority: while it is unreachable, or one of "
        "its voters is down during a cut, the cluster's configuration cannot "
        "change" +
        (regions.voters.size() == 2
             ? "; to avoid that, add an arbiter: a node of weight 0 in a third region"
             : ""));
  }

  void add(ring::Arc arc, unsigned n) {
    if (is_internal_family(n)) return;
    const ListPair pair = lists_.lists(arc, n);
    const ReplicaSize size = replica_size(knowledge_, n, arc);
    const std::uint64_t bytes = size.bytes;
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
    for (const ReplicaCopy& copy : likely_copies(state_, after_, pair, knowledge_.silent)) {
      PlannedLink& link = links_[{copy.from, copy.to}];
      link.from = copy.from;
      link.to = copy.to;
      add_transfer(costs_, arc, copy, size);
      plan_.measured &= keyless_.contains(n) || is_measured(state_, pair, knowledge_);
      ++link.replicas;
      link.bytes += bytes;
      planned.bytes += bytes;
      ++plan_.replicas;
      plan_.bytes += bytes;
      if (copy.remote && !keyless_.contains(n)) add_crossing(copy, bytes);
    }
  }

  void add_crossing(const ReplicaCopy& copy, std::uint64_t bytes) {
    const RegionId from = region_of(state_, copy.from), to = region_of(state_, copy.to);
    RegionCrossing& crossing =
        crossings_.try_emplace({from, to}, RegionCrossing{from, to}).first->second;
    ++crossing.replicas;
    crossing.bytes += bytes;
  }

  void collect() {
    for (auto& [arc, planned] : arcs_) plan_.arcs.push_back(std::move(planned));
    for (const auto& [ends, link] : links_) plan_.links.push_back(link);
    if (plan_.measured) plan_.seconds = transfer_seconds(costs_, knowledge_);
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
  std::set<unsigned> keyless_ = keyless_families(state_);
  TopologyPlan plan_;
  std::map<ring::Arc, PlannedArc> arcs_;
  Links links_;
  std::map<std::pair<RegionId, RegionId>, RegionCrossing> crossings_;
  TransferCosts costs_;
  Shares before_shares_;
  Shares after_shares_;
};

/// The change that a command has just begun. It may have ended at once.
TopologyPlan explain_running(const State& state, const PlanKnowledge& knowledge) {
  const Table& after = state.change ? state.change->target : state.table;
  return Explainer(state, after, ArcLists(state), knowledge).run();
}

std::string even_layout_warning(const State& state, const std::string& name, Layout layout) {
  const std::string left = layout_text(state, layout);
  ++layout.front().n;
  const std::vector<std::string> operands{name, "regions=" + layout_text(state, layout)};
  return "strong bucket " + name + " is left with regions=" + left +
         ", and stops if half of these replicas are unreachable: add one afterwards (" +
         shell_command(with_operands({"ouro", "bucket", "set"}, operands)) + ")";
}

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
  const auto sizes = knowledge.sizes.find(state.defaults.family());
  const Result<NextOwners> next = next_owners(
      state, sizes == knowledge.sizes.end() ? std::vector<std::uint64_t>{} : sizes->second);
  if (!next) return next.error();
  if (state.staged.empty() && next->owners == state.table.owners &&
      next->others == state.table.other_owners)
    return Error{
        ErrorCode::invalid_argument,
        "nothing is staged and no arc would move: stage a join, leave, replacement, weight "
        "or zone first"};
  const Table after = table_after(state, next->owners, next->others);
  if (const Status kept = check_layouts_keep_owners(state, after); !kept) return kept.error();
  if (const Status met = check_bucket_quorums(state, after); !met) return met.error();
  TopologyPlan plan = explain_plan(state, next->owners, knowledge, next->others);
  plan.binding = next->binding;
  return plan;
}

TopologyPlan explain_plan(const State& state, std::vector<NodeId> target,
                          const PlanKnowledge& knowledge, OtherOwners other_targets) {
  const Table after = table_after(state, std::move(target), std::move(other_targets));
  TopologyPlan plan = Explainer(state, after, ArcLists(state, after), knowledge).run();
  plan.hash = plan_hash(state, plan.target, plan.other_targets);
  plan.actions = state.staged;
  if (state.strong.empty()) return plan;
  const State placed = with_shards_placed(state, after);
  if (has_regions(state)) plan.regions.shards = shard_crossings(state, placed);
  if (const Status room = check_shard_room(placed, ShardDemand::request); !room)
    plan.warnings.push_back(room.error().message + " before you create or grow a strong bucket");
  return plan;
}

Result<TopologyPlan> plan_bucket_change(const State& state, const std::string& name,
                                        const BucketProperties& properties,
                                        const PlanKnowledge& knowledge) {
  Command command{SetBucket{name, properties, BucketContent::some}, {}};
  if (name.empty())
    command.body = SetDefaults{properties};
  else if (properties.conflicts == Conflicts::strong && !state.strong.contains(name))
    command.body = CreateStrong{name, CreateStep::suspend, 0, properties};
  State next = state;
  if (const Result<Applied> applied = apply(next, command); !applied) return applied.error();
  // A change that was running before is not this plan's.
  if (state.change) next.change.reset();
  PlanKnowledge own = knowledge;
  const unsigned before = bucket(state, name).family(), after = bucket(next, name).family();
  for (auto* const figures : {&own.sizes, &own.keys})
    if (const auto known = figures->find(before); known != figures->end())
      (*figures)[after] = known->second;
  TopologyPlan plan = explain_running(next, own);
  plan.epoch = state.epoch;
  if (state.strong.contains(name)) {
    plan.regions.shards = shard_crossings(state, next);
    std::erase_if(plan.regions.shards, [&](const auto& copy) { return copy.name.bucket != name; });
  } else if (plan.measured && !plan.regions.crossings.empty() && birth_of(before) == 0 &&
             !name.empty()) {
    plan.warnings.push_back("the estimated sizes include all buckets that share the replicas of " +
                            name);
  }
  return plan;
}

namespace {

void list_lost_buckets(PlannedRegions& regions, const State& state, RegionId lost) {
  regions.loses_unconfigured = is_stored_only_in(state, state.defaults, lost);
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && is_stored_only_in(state, bucket.properties, lost) &&
        ++regions.lost_bucket_count <= PlannedRegions::listed_max)
      regions.lost_buckets.push_back(name);
}

/// The transfers are unknown until the running change has ended, but the lost buckets are not.
TopologyPlan plan_loss_during_change(const State& state, RegionId lost) {
  TopologyPlan plan;
  plan.epoch = state.epoch;
  list_lost_buckets(plan.regions, state, lost);
  plan.warnings.emplace_back(
      "a topology change is running, so this needs --recover. The change continues without the "
      "region, and loses the keys that are still only there. If it moves keys to that region "
      "alone, it is aborted, and those that have moved are lost");
  return plan;
}

}  // namespace

Result<TopologyPlan> plan_region_loss(const State& state, const std::string& region,
                                      const PlanKnowledge& knowledge) {
  State next = state;
  const Result<Applied> applied = apply(next, {LoseRegion{region, true}, {}});
  const RegionId lost = region_named(state, region).value_or(RegionId{});
  if (!applied && applied.error().code == ErrorCode::busy && state.change)
    return plan_loss_during_change(state, lost);
  if (!applied) return applied.error();
  TopologyPlan plan = explain_running(next, knowledge);
  plan.epoch = state.epoch;
  if (next.change) plan.actions = next.change->actions;
  PlannedRegions& regions = plan.regions;
  if (regions.voters.empty()) plan_votes(regions, next, next.table, knowledge.voters);
  regions.shards = shard_crossings(state, next);
  list_lost_buckets(regions, state, lost);
  for (const auto& [name, strong] : next.strong) {
    const auto stopped = std::ranges::count_if(
        strong.shards, [&](const ShardPlacement& shard) { return has_lost_majority(next, shard); });
    if (stopped > 0 && plan.warnings.size() < PlannedRegions::listed_max)
      plan.warnings.push_back(
          "strong bucket " + name + " loses the majority in " + std::to_string(stopped) +
          " of its shards: a forced recovery keeps only what their other replicas have");
    Layout left = bucket(next, name).regions;
    const bool shrinks = std::erase_if(left, [lost](auto part) { return part.region == lost; }) > 0;
    const bool grows = with_another_replica(next, left).has_value();
    if (shrinks && !grows && stopped == 0 && !left.empty() && replica_count(left) % 2 == 0 &&
        plan.warnings.size() < PlannedRegions::listed_max)
      plan.warnings.push_back(even_layout_warning(state, name, std::move(left)));
  }
  return plan;
}

CommitPlan commit_of(const TopologyPlan& plan) {
  return {plan.hash, plan.target, plan.other_targets};
}

}  // namespace ouro::cluster
