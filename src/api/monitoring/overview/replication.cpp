#include "api/monitoring/overview/replication.hpp"

#include "api/monitoring/documents/hints_json.hpp"
#include "api/monitoring/overview/advice_words.hpp"
#include "api/monitoring/overview/arc_health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace ouro::api {
namespace {

using kv::ReplicaState;

/// Such as "Bucket carts: ". Empty for no buckets.
std::string bucket_prefix(const std::vector<std::string>& buckets) {
  if (buckets.empty()) return {};
  return fmt::format("Bucket{} {}: ", buckets.size() > 1 ? "s" : "", name_list(buckets));
}

class ReplicationJudge {
 public:
  ReplicationJudge(const cluster::View& view, const std::map<NodeId, MemberFindings>& members)
      : view_(view), members_(members) {}

  [[nodiscard]] Partitions arcs() const {
    Partitions all{.total = view_.ring().arc_count()};
    std::set<std::string> awaiting_hints;
    std::vector<std::string> damaged, rejecting;
    for (const auto& [node, member] : members_) {
      awaiting_hints.insert(member.overdue_hints.begin(), member.overdue_hints.end());
      if (member.arcs.arc_count == all.total) add_findings(all, member.arcs.states);
      if (member.up && !damaged_arcs(node).empty()) damaged.push_back(node_name(node, view_));
      if (member.up && member.rejects_writes) rejecting.push_back(node_name(node, view_));
    }
    // The new owners of an arc that has just moved have yet to compare it.
    for (auto& [replica, state] : all.replicas)
      if (state == ReplicaState::unknown &&
          view_.phase(replica.second) != cluster::ArcPhase::before)
        state = ReplicaState::moving;
    for (const unsigned family : view_.eventual_families())
      for (ring::Arc arc = 0; arc < all.total; ++arc) add_owners(all, arc, family);
    // A former holder may have writes that no owner has.
    for (const auto& [node, leftovers] : view_.parts().leftovers)
      for (const ring::Arc arc : leftovers.arcs())
        if (view_.is_holder(node, arc, view_.defaults().family()))
          note_state(all.replicas, node, arc, node_state(node));
    const UnavailableArcs failing = unavailable_arcs(view_, [&](NodeId node, ring::Arc arc) {
      const MemberFindings& member = of(node);
      return member.up && member.serving && !member.rejects_writes && has_data(all, node, arc) &&
             !damaged_arcs(node).contains(arc);
    });
    all.unavailable = failing.arcs;
    if (view_.target()) all.state = ReplicationState::moving;
    if (!awaiting_hints.empty()) all.state = ReplicationState::behind;
    const Shortage shortage = replica_shortage();
    conclude(all, "arc", shortage.copies, shortage.wanted);
    if (!damaged.empty() && !all.unavailable.empty())
      all.sentence = fmt::format("Requests can fail in {} of {} arcs. Data on {} is corrupt.{}",
                                 all.unavailable.size(), all.total, name_list(damaged),
                                 clause(all, ReplicaState::down, "arc"));
    if (all.state == ReplicationState::behind && !awaiting_hints.empty())
      all.sentence += fmt::format(" Hints for {} are pending.",
                                  name_list({awaiting_hints.begin(), awaiting_hints.end()}));
    if (!rejecting.empty())
      all.sentence += fmt::format(" {} reject{} writes.", name_list(rejecting),
                                  rejecting.size() > 1 ? "" : "s");
    all.sentence.insert(
        0, bucket_prefix(all.state == ReplicationState::few_replicas ? shortage.buckets
                                                                     : failing.buckets));
    return all;
  }

  [[nodiscard]] Partitions shards(const std::string& name,
                                  const cluster::StrongBucket& bucket) const {
    Partitions all{.total = bucket.count()};
    for (const auto& [node, member] : members_) add_findings(all, of(node, name).states);
    const unsigned wanted = view_.bucket(name).n;
    std::size_t fewest = wanted;
    for (unsigned shard = 0; shard < all.total; ++shard) {
      add_voters(all, name, shard, bucket.shards[shard]);
      fewest = std::min(fewest, bucket.shards[shard].wanted.size());
    }
    conclude(all, "shard", fewest, wanted);
    return all;
  }

 private:
  struct Shortage {
    std::size_t copies = 0;
    unsigned wanted = 0;
    std::vector<std::string> buckets{};  ///< Empty if the defaults lack replicas, or nothing does.
  };

  /// The first eventual bucket that has fewer replicas than it wants, and those with as few.
  [[nodiscard]] Shortage replica_shortage() const {
    Shortage found{view_.replicas(0, view_.defaults().family()).reads.size(),
                   std::max(view_.defaults().n, 2U)};
    if (found.copies < found.wanted) return found;
    for (const auto& [name, bucket] : view_.parts().buckets) {
      if (bucket.conflicts == cluster::Conflicts::strong) continue;
      const std::size_t copies = view_.replicas(0, bucket.family()).reads.size();
      if (copies >= bucket.n) continue;
      if (found.buckets.empty()) found = {copies, bucket.n};
      if (copies == found.copies) found.buckets.push_back(name);
    }
    return found;
  }

  [[nodiscard]] const MemberFindings& of(NodeId node) const {
    const auto found = members_.find(node);
    return found != members_.end() ? found->second : absent_;
  }

  [[nodiscard]] const ShardFindings& of(NodeId node, const std::string& bucket) const {
    const auto found = of(node).shards.find(bucket);
    return found != of(node).shards.end() ? found->second : no_shards_;
  }

  /// Where a corrupt file may fail reads. The empty name stands for the eventual buckets.
  [[nodiscard]] const std::set<unsigned>& damaged_arcs(NodeId node) const {
    return of(node, "").failing;
  }

  /// The best that any replica on the node can be.
  [[nodiscard]] ReplicaState node_state(NodeId node) const {
    const MemberFindings& member = of(node);
    if (!member.up) return ReplicaState::down;
    return member.arcs.arc_count != view_.ring().arc_count() || member.corrupt
               ? ReplicaState::unknown
               : ReplicaState::current;
  }

  static bool has_data(const Partitions& all, NodeId node, unsigned partition) {
    const auto found = all.replicas.find({node, partition});
    return found == all.replicas.end() || found->second < ReplicaState::rebuilding;
  }

  static void add_findings(Partitions& all, const kv::ReplicaStates& found) {
    for (const auto& [replica, state] : found)
      if (replica.second < all.total)
        note_state(all.replicas, replica.first, replica.second, state);
  }

  void add_owners(Partitions& all, ring::Arc arc, unsigned family) const {
    const cluster::Replicas lists = view_.replicas(arc, family);
    for (const std::span<const NodeId> list : {lists.writes, lists.joint})
      for (const NodeId node : list) {
        note_state(all.replicas, node, arc, node_state(node));
        if (!of(node).serving) note_state(all.replicas, node, arc, ReplicaState::rebuilding);
        if (std::ranges::count(lists.reads, node) == 0)
          note_state(all.replicas, node, arc, ReplicaState::moving);
      }
  }

  void add_voters(Partitions& all, const std::string& bucket, unsigned shard,
                  const cluster::ShardPlacement& placement) const {
    const std::vector<NodeId>& voters = placement.voters;
    bool verified = false;
    for (const NodeId node : placement.replicas) {
      verified = verified || of(node, bucket).verified.contains(shard);
      if (of(node, bucket).failing.contains(shard)) all.unavailable.insert(shard);
    }
    for (const NodeId node : placement.wanted)
      if (placement.incoming || std::ranges::count(voters, node) == 0)
        all.replicas[{node, shard}] = std::max(ReplicaState::moving, node_state(node));
    std::size_t working = 0;
    bool has_rows = false;  // a replica that has lost rows votes, but cannot serve
    for (const NodeId node : voters) {
      const bool runs = of(node).up && !of(node).lacks_shard_storage;
      const bool stalled = of(node, bucket).stalled.contains(shard);
      note_state(all.replicas, node, shard, runs ? node_state(node) : ReplicaState::down);
      if (stalled || (!verified && !placement.incoming))
        note_state(all.replicas, node, shard, ReplicaState::unknown);
      if (runs && !stalled) ++working;
      has_rows = has_rows || has_data(all, node, shard);
    }
    if (voters.empty()) return;
    const bool has_majority = working > voters.size() / 2;
    if (!has_majority) ++all.without_majority;
    if (!has_majority || !has_rows) all.unavailable.insert(shard);
  }

  /// Such as " n2 is catching up on 140 arcs." Empty if no replica is in that state.
  [[nodiscard]] std::string clause(const Partitions& all, ReplicaState wanted,
                                   std::string_view unit) const {
    constexpr std::array verbs{"",           "transferring", "unverified on", "catching up on",
                               "rebuilding", "down for"};
    std::set<NodeId> nodes;
    std::set<unsigned> partitions;
    for (const auto& [replica, state] : all.replicas) {
      if (state != wanted) continue;
      nodes.insert(replica.first);
      partitions.insert(replica.second);
    }
    if (nodes.empty()) return {};
    std::vector<std::string> names;
    names.reserve(nodes.size());
    for (const NodeId node : nodes) names.push_back(node_name(node, view_));
    const std::string subject = name_list(names) + (names.size() > 1 ? " are" : " is");
    const auto is_up = [this](NodeId node) { return of(node).up; };
    if (std::ranges::none_of(nodes, is_up)) return fmt::format(" {} down.", subject);
    // The overview's "transfers" has the progress. A second count of arcs would differ from it.
    if (wanted == ReplicaState::moving && unit == "arc") return " Some arcs are moving.";
    return fmt::format(" {} {} {} {}{}.", subject, verbs.at(static_cast<std::size_t>(wanted)),
                       partitions.size(), unit, partitions.size() > 1 ? "s" : "");
  }

  /// Completes `state`, `current` and `sentence`. Partitions have `copies` replicas of `wanted`.
  void conclude(Partitions& all, std::string_view unit, std::size_t copies, unsigned wanted) const {
    std::set<unsigned> affected = all.unavailable;
    for (const auto& [replica, state] : all.replicas) {
      affected.insert(replica.second);
      all.state = std::max(all.state, verdict_for(state));
    }
    all.current = all.total - affected.size();
    if (copies < wanted) all.state = std::max(all.state, ReplicationState::few_replicas);
    if (!all.unavailable.empty()) all.state = ReplicationState::unavailable;
    const std::size_t available = all.total - all.unavailable.size();
    all.sentence = all.total > 1 && available == all.total
                       ? fmt::format("All {} {}s are available", all.total, unit)
                       : fmt::format("{} of {} {}{} {} available", available, all.total, unit,
                                     all.total > 1 ? "s" : "", available == 1 ? "is" : "are");
    if (all.state == ReplicationState::full) all.sentence += " and fully replicated";
    if (all.state == ReplicationState::few_replicas)
      all.sentence += fmt::format(", with only {} replica{}", copies, copies > 1 ? "s" : "");
    all.sentence += '.';
    for (const ReplicaState state :
         {ReplicaState::down, ReplicaState::rebuilding, ReplicaState::behind, ReplicaState::unknown,
          ReplicaState::moving})
      all.sentence += clause(all, state, unit);
  }

  const cluster::View& view_;
  const std::map<NodeId, MemberFindings>& members_;
  const MemberFindings absent_{.up = false};
  const ShardFindings no_shards_{};
};

}  // namespace

Replication judge_replication(const cluster::View& view,
                              const std::map<NodeId, MemberFindings>& members) {
  const ReplicationJudge judge(view, members);
  Replication all{.arcs = judge.arcs()};
  all.state = all.arcs.state;
  all.sentence = all.arcs.sentence;
  for (const auto& [name, bucket] : view.parts().strong) {
    if (bucket.phase != cluster::StrongPhase::active) continue;
    const Partitions& shards = all.shards[name] = judge.shards(name, bucket);
    if (shards.state <= all.state) continue;
    all.state = shards.state;
    all.sentence = bucket_prefix({name}) + shards.sentence;
  }
  return all;
}

}  // namespace ouro::api
