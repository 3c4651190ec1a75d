#include "kv/transfer/old_owners.hpp"

#include "cluster/planning/outage_remedy.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/swim/health.hpp"

#include <algorithm>

namespace ouro::kv {

OldOwners::OldOwners(const cluster::State& state, const cluster::LivenessView& liveness,
                     const Arc& arc, const std::set<NodeId>& told)
    : state_(state),
      own_(region_of(state, arc.self)),
      quorums_(cluster::source_quorums(state, arc.family, arc.owners, arc.excused)) {
  for (const cluster::MemberLiveness& member : liveness.members)
    if (member.state == cluster::swim::State::dead) dead_.insert(member.id);
  unreachable_ = unreachable_regions(state, [&](NodeId node) {
    return dead_.contains(node) || (node != arc.self && cluster::is_sick(liveness, node));
  });
  for (const NodeId node : arc.owners) {
    const bool is_here = node == arc.self || told.contains(node);
    const cluster::Member* const known = member(state, node);
    if (!is_here && (known == nullptr || known->lost)) continue;
    left_.insert(node);
    if (is_here) {
      told_.insert(node);
    } else if (dead_.contains(node)) {
      missing_.push_back({node, name_of(node), "it is marked down"});
    } else {
      present_.push_back(node);
    }
  }
  has_lost_majority_ = cluster::has_lost_regional_majority(
      by_region(state, arc.owners), [this](NodeId node) { return !left_.contains(node); });
  std::ranges::stable_partition(present_,
                                [&](NodeId node) { return region_of(state, node) == own_; });
}

void OldOwners::failed(NodeId node, const Error& why) {
  missing_.push_back({node, name_of(node), why.message});
}

void OldOwners::silent(NodeId node, const Error& why) {
  silent_.push_back({node, name_of(node), why.message});
}

std::string OldOwners::name_of(NodeId node) const { return state_.members.at(node).name; }

std::string OldOwners::missing() const { return text_of(missing_); }

std::string OldOwners::text_of(const std::vector<Missing>& nodes) {
  std::string text;
  for (const Missing& node : nodes)
    text += (text.empty() ? "" : ", ") + node.name + " (" + node.why + ")";
  return text;
}

Status OldOwners::enough() const {
  for (const cluster::SourceQuorum& quorum : quorums_)
    if (Status met = check_quorum(quorum); !met) return met;
  if (silent_.empty()) return {};
  return Error{ErrorCode::unreachable,
               "retrying a node that may hold the only copy of some writes: " + text_of(silent_)};
}

bool OldOwners::lacks_only_unreachable_regions() const {
  if (!silent_.empty() || has_lost_majority_) return false;
  bool has_own = false;
  for (const cluster::SourceQuorum& quorum : quorums_) {
    const cluster::RegionId region = region_of(state_, quorum.nodes.front());
    if (region != region_of(state_, quorum.nodes.back())) continue;
    if (!check_quorum(quorum) && !unreachable_.contains(region)) return false;
    const auto has_told = [this](NodeId node) { return told_.contains(node); };
    has_own = has_own || (region == own_ && std::ranges::any_of(quorum.nodes, has_told));
  }
  return has_own && !unreachable_.empty();
}

Status OldOwners::check_quorum(const cluster::SourceQuorum& quorum) const {
  std::size_t left = 0;
  std::size_t may_tell = 0;
  for (const NodeId node : quorum.nodes) {
    if (left_.contains(node)) ++left;
    if (told_.contains(node) || std::ranges::count(silent_, node, &Missing::node) > 0) ++may_tell;
  }
  const std::size_t needed = std::min(quorum.needed, left);
  if (may_tell < needed) return waits_for(quorum, needed - may_tell);
  return {};
}

Error OldOwners::waits_for(const cluster::SourceQuorum& quorum, std::size_t wanted) const {
  std::vector<Missing> awaited;
  std::set<NodeId> nodes;
  for (const Missing& node : missing_) {
    if (std::ranges::count(quorum.nodes, node.node) == 0) continue;
    awaited.push_back(node);
    nodes.insert(node.node);
  }
  const std::string some = wanted < awaited.size() ? std::to_string(wanted) + " of " : "";
  const auto is_down = [this](NodeId node) { return dead_.contains(node); };
  const std::size_t all = quorum.nodes.size();
  const cluster::RegionId region = region_of(state_, quorum.nodes.front());
  const bool regional = has_regions(state_) && region == region_of(state_, quorum.nodes.back());
  const std::string where =
      regional ? " in region " + std::string(region_name(state_, region)) : "";
  return {ErrorCode::unreachable,
          "waiting for " + some + text_of(awaited) + ": acknowledged writes may exist on only " +
              std::to_string(all + 1 - quorum.needed) + " of " + std::to_string(all) + " replicas" +
              where + ". To continue, " + outage_remedy(state_, nodes, is_down)};
}

}  // namespace ouro::kv
