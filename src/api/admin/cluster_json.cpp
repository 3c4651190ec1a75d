#include "api/admin/cluster_json.hpp"

#include "api/admin/cluster_history_json.hpp"
#include "api/admin/liveness_json.hpp"
#include "api/admin/region_plan_json.hpp"
#include "api/admin/region_status.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/region_names.hpp"
#include "api/http/text.hpp"
#include "cluster/departures.hpp"
#include "cluster/planning/what_if.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/plan_hash.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

using cluster::ArcPhase;
using cluster::State;

std::string_view word(raft::Role role) {
  switch (role) {
    case raft::Role::follower:
      return "follower";
    case raft::Role::pre_candidate:
    case raft::Role::candidate:
      return "candidate";
    case raft::Role::leader:
      break;
  }
  return "leader";
}

Json member_entry(const ClusterLook& look, NodeId id, const Reachable& reachable) {
  const State& state = *look.state;
  const cluster::Member& member = state.members.at(id);
  const cluster::Seat& seat = *cluster::seat(state, id);
  const auto status = cluster::status(state, id);
  Json entry{
      {"id", to_integer(id)},
      {"name", member.name},
      {"http", (look.https ? "https://" : "http://") + address_text(member.host, member.http_port)},
      {"peer", address_text(member.host, member.peer_port)},
      {"zone", seat.zone},
      {"weight", seat.weight},
      {"status", status ? cluster::name(*status) : ""},
      {"lost", member.lost},
      {"boot", member.boot},
      {"feature_level_max", member.features.max},
      {"leftover_arcs", member.leftover.arcs().size()},
      {"reachable", reachable(id)},
      {"liveness", liveness_entry(look, id)}};
  if (shows_regions(state)) entry["region"] = cluster::region_name(state, seat.region);
  return entry;
}

Json node_name(const State& state, NodeId node) {
  const cluster::Member* const found = cluster::member(state, node);
  if (found != nullptr) return found->name;
  const auto removed = state.removed.find(node);
  if (removed != state.removed.end()) return removed->second.name;
  return nullptr;
}

template <class Nodes>
Json node_names(const State& state, const Nodes& nodes) {
  Json names = Json::array();
  for (const NodeId node : nodes) names.push_back(node_name(state, node));
  return names;
}

std::string_view word(cluster::ActionKind kind) {
  switch (kind) {
    case cluster::ActionKind::join:
      return "join";
    case cluster::ActionKind::replace:
      return "replace";
    case cluster::ActionKind::leave:
      return "leave";
    case cluster::ActionKind::adjust:
      break;
  }
  return "adjust";
}

Json actions_entry(const State& state, const cluster::Actions& actions) {
  Json list = Json::array();
  for (const auto& [node, action] : actions) {
    Json entry{{"action", word(action.kind)}, {"node", node_name(state, node)}};
    if (action.kind == cluster::ActionKind::replace)
      entry["replaces"] = node_name(state, action.replaces);
    if (action.kind != cluster::ActionKind::leave) {
      entry["zone"] = action.seat.zone;
      entry["weight"] = action.seat.weight;
    }
    if (shows_regions(state) && state.members.contains(node))
      entry["region"] = cluster::region_name(state, cluster::region_of(state, node));
    entry["who"] = action.origin.who;
    entry["at"] = rfc3339(action.origin.wall_us);
    list.push_back(std::move(entry));
  }
  return list;
}

Json group_entry(const ClusterLook& look) {
  const raft::GroupStatus& group = look.group;
  Json followers = Json::array();
  for (const raft::FollowerStatus& follower : group.followers)
    followers.push_back({{"node", node_name(*look.state, follower.node)},
                         {"match", follower.match},
                         {"active", follower.recently_active}});
  return {{"leader", node_name(*look.state, group.leader)},
          {"role", word(group.role)},
          {"term", group.term},
          {"voters", node_names(*look.state, group.configuration.voters)},
          {"outgoing", node_names(*look.state, group.configuration.outgoing)},
          {"learners", node_names(*look.state, group.configuration.learners)},
          {"commit", group.commit},
          {"applied", group.applied},
          {"last", group.last},
          {"followers", std::move(followers)},
          {"problem", group.problem}};
}

/// What each node owes to the arcs that are under way: their data, or word that it has applied the
/// epoch at which an arc left it.
struct Owed {
  std::size_t data = 0;
  std::size_t word = 0;
};

/// Those that the arc leaves, for they would go on to answer reads; where it leaves nobody, its
/// owners, who would do so by the quorums of before.
std::set<NodeId> who_must_hear(const cluster::ArcLists& lists, ring::Arc arc) {
  std::set<NodeId> nodes = lists.outgoing(arc);
  if (!nodes.empty()) return nodes;
  for (const unsigned family : lists.examples()) {
    const std::vector<NodeId> owners = lists.lists(arc, family).old_list;
    nodes.insert(owners.begin(), owners.end());
  }
  return nodes;
}

/// The witnesses come after the receivers, and any will do: those that are dead are waited for only
/// where no other is left.
std::vector<NodeId> awaited(const ClusterLook& look, const cluster::ArcLists& lists,
                            ring::Arc arc) {
  std::vector<NodeId> missing = cluster::uncovered(*look.state, lists, arc);
  const std::set<NodeId> receivers = lists.receivers(arc);
  const auto is_dead = [&](NodeId node) {
    const cluster::MemberLiveness* const seen = look.liveness->find(node);
    return seen != nullptr && seen->state == cluster::swim::State::dead;
  };
  const auto receives = [&](NodeId node) { return receivers.contains(node); };
  if (std::ranges::any_of(missing, receives))
    std::erase_if(missing, std::not_fn(receives));
  else if (!std::ranges::all_of(missing, is_dead))
    std::erase_if(missing, is_dead);
  return missing;
}

std::map<NodeId, Owed> owed(const ClusterLook& look, const cluster::ArcLists& lists) {
  const State& state = *look.state;
  std::map<NodeId, Owed> owed;
  for (const ring::Arc arc : lists.changing()) {
    const ArcPhase phase = state.change->arcs[arc].phase;
    if (phase == ArcPhase::write_both)
      for (const NodeId node : awaited(look, lists, arc)) ++owed[node].data;
    if (phase != ArcPhase::read_new) continue;
    for (const NodeId node : who_must_hear(lists, arc)) {
      const cluster::MemberLiveness* const seen = look.liveness->find(node);
      const cluster::Member* const member = cluster::member(state, node);
      if (node == look.self || member == nullptr || member->lost) continue;
      if (seen == nullptr || seen->epoch < state.changed_at[arc]) ++owed[node].word;
    }
  }
  return owed;
}

std::string_view liveness_word_of(const ClusterLook& look, NodeId node) {
  const cluster::MemberLiveness* const seen = look.liveness->find(node);
  return seen != nullptr ? liveness_word(seen->state) : "alive";
}

Json waits_entry(const ClusterLook& look, const cluster::ArcLists& lists) {
  Json list = Json::array();
  const std::map<NodeId, Owed> owing = owed(look, lists);
  const std::vector<NodeId> leaving = cluster::leaving_now(*look.state);
  const bool only_hints = owing.empty() && cluster::shards_awaited_by_change(*look.state) == 0;
  for (const NodeId node : only_hints ? leaving : std::vector<NodeId>())
    if (!cluster::member(*look.state, node)->lost)
      list.push_back({{"node", node_name(*look.state, node)},
                      {"for", "hints"},
                      {"arcs", 0},
                      {"state", liveness_word_of(look, node)}});
  for (const auto& [node, owes] : owing) {
    const std::string_view state = liveness_word_of(look, node);
    const Json name = node_name(*look.state, node);
    if (owes.data > 0)
      list.push_back({{"node", name}, {"for", "data"}, {"arcs", owes.data}, {"state", state}});
    if (owes.word > 0)
      list.push_back({{"node", name}, {"for", "epoch"}, {"arcs", owes.word}, {"state", state}});
  }
  return list;
}

Json change_entry(const ClusterLook& look) {
  if (!look.state->change) return nullptr;
  const State& state = *look.state;
  const cluster::Change& change = *state.change;
  const cluster::ArcLists lists(state);
  const cluster::Progress progress = cluster::progress(state, lists);
  return {{"id", change.id},
          {"began", change.began},
          {"plan", cluster::plan_hash_text(change.plan)},
          {"aborting", change.aborting},
          {"who", change.origin.who},
          {"at", rfc3339(change.origin.wall_us)},
          {"bucket", change.bucket ? Json(change.bucket->name) : Json()},
          {"actions", actions_entry(state, change.actions)},
          {"arcs", progress.before + progress.write_both + progress.read_new + progress.after},
          {"phases",
           {{"before", progress.before},
            {"write_both", progress.write_both},
            {"read_new", progress.read_new},
            {"after", progress.after}}},
          {"waits_for", waits_entry(look, lists)},
          {"waits_for_shards", cluster::shards_awaited_by_change(state)}};
}

Json shard_moves_entry(const State& state, const std::vector<cluster::ShardMove>& moves,
                       const ShardSizes& sizes) {
  Json list = Json::array();
  for (const cluster::ShardMove& move : moves) {
    const auto size = sizes.find(move.name);
    list.push_back({{"bucket", move.name.bucket},
                    {"shard", move.name.shard},
                    {"to", node_names(state, move.to)},
                    {"from", node_names(state, move.from)},
                    {"bytes", size == sizes.end() ? Json() : Json(size->second)}});
  }
  return list;
}

/// Sizes are measured or nothing. `of`: a plan, or what is left of one.
template <class Of>
Json bytes_entry(const Of& of, std::uint64_t bytes) {
  return of.measured ? Json(bytes) : Json();
}

Json seconds_entry(const std::optional<std::uint64_t>& seconds) {
  return seconds ? Json(*seconds) : Json();
}

Json remaining_entry(const State& state, const cluster::Outstanding& left) {
  Json nodes = Json::array();
  for (const auto& [node, receiver] : left.receivers)
    nodes.push_back({{"node", node_name(state, node)},
                     {"arcs", receiver.arcs},
                     {"bytes", bytes_entry(left, receiver.bytes)},
                     {"stalled", receiver.stalled}});
  return {{"arcs", left.arcs},
          {"bytes", bytes_entry(left, left.bytes)},
          {"total_bytes", bytes_entry(left, left.total_bytes)},
          {"seconds", seconds_entry(left.seconds)},
          {"stalled", left.stalled},
          {"nodes", std::move(nodes)}};
}

Json share_entry(const cluster::TopologyPlan& plan, const cluster::NodeShare& share) {
  return {{"arcs", share.arcs},
          {"replicas", share.replicas},
          {"bytes", bytes_entry(plan, share.bytes)}};
}

std::string_view word(ring::Binding binding) {
  switch (binding) {
    case ring::Binding::none:
      return "none";
    case ring::Binding::weights:
      return "weights";
    case ring::Binding::zones:
      return "zones";
    case ring::Binding::coarse:
      break;
  }
  return "coarse";
}

Json nodes_entry(const State& state, const cluster::TopologyPlan& plan) {
  Json list = Json::array();
  for (const cluster::PlannedNode& node : plan.nodes)
    list.push_back({{"node", node_name(state, node.node)},
                    {"before", share_entry(plan, node.before)},
                    {"after", share_entry(plan, node.after)}});
  return list;
}

Json moves_entry(const State& state, const cluster::TopologyPlan& plan) {
  Json list = Json::array();
  for (const cluster::PlannedArc& arc : plan.arcs)
    list.push_back({{"arc", arc.arc},
                    {"to", node_names(state, arc.receivers)},
                    {"from", node_names(state, arc.outgoing)},
                    {"bytes", bytes_entry(plan, arc.bytes)}});
  return list;
}

Json links_entry(const State& state, const cluster::TopologyPlan& plan) {
  Json list = Json::array();
  for (const cluster::PlannedLink& link : plan.links)
    list.push_back({{"from", node_name(state, link.from)},
                    {"to", node_name(state, link.to)},
                    {"replicas", link.replicas},
                    {"bytes", bytes_entry(plan, link.bytes)}});
  return list;
}

Json under_way_entry(const ClusterLook& look) {
  Json list = Json::array();
  if (!look.state->change) return list;
  const State& state = *look.state;
  const cluster::ArcLists lists(state);
  for (const ring::Arc arc : lists.changing()) {
    const cluster::ArcMove& move = state.change->arcs[arc];
    if (move.phase != ArcPhase::write_both && move.phase != ArcPhase::read_new) continue;
    list.push_back({{"arc", arc},
                    {"phase", phase_name(move.phase)},
                    {"session", move.session},
                    {"to", node_names(state, lists.receivers(arc))},
                    {"from", node_names(state, lists.outgoing(arc))},
                    {"missing", node_names(state, awaited(look, lists, arc))}});
  }
  return list;
}

Json incoming_entry(const State& state, const std::vector<cluster::IncomingArc>& incoming) {
  Json coming = Json::array();
  for (const cluster::IncomingArc& arc : incoming)
    coming.push_back(
        {{"arc", arc.arc},
         {"session", arc.session},
         {"sources", node_names(state, arc.sources)},
         {"keys", arc.keys},
         {"bytes", arc.bytes},
         {"fraction", arc.fraction},
         {"ms", std::chrono::duration_cast<std::chrono::milliseconds>(arc.since).count()},
         {"problem", arc.problem}});
  return coming;
}

}  // namespace

std::string cluster_json(const ClusterLook& look, const Reachable& reachable) {
  const State& state = *look.state;
  Json members = Json::array();
  for (const auto& [id, member] : state.members)
    members.push_back(member_entry(look, id, reachable));
  Json removed = Json::array();
  for (const auto& [id, gone] : state.removed)
    removed.push_back({{"id", to_integer(id)}, {"name", gone.name}, {"epoch", gone.removed}});
  const Json founding = state.founding_id != 0 ? Json(hex16(state.founding_id)) : Json();
  Json document{{"cluster", hex16(state.cluster)},
                {"founding", founding},
                {"epoch", state.epoch},
                {"as_of", rfc3339(look.wall)},
                {"self", node_name(state, look.self)},
                {"feature_level", state.feature_level},
                {"fallback_nodes", cluster::name(state.holders.fallback_nodes)},
                {"members", std::move(members)},
                {"removed", std::move(removed)},
                {"metadata", group_entry(look)},
                {"staged", actions_entry(state, state.staged)},
                {"change", change_entry(look)},
                {"shard_moves", shard_moves_entry(state, cluster::shard_moves(state), {})}};
  add_history(document, state);
  if (shows_regions(state))
    for (const RegionStatus& region :
         region_statuses(state, look.group.configuration.voters, reachable))
      document["regions"].push_back(region_entry(region));
  return dump_json(document);
}

std::string plan_json(const State& state, const cluster::TopologyPlan& plan,
                      const ShardSizes& sizes) {
  const auto shards = cluster::planned_shard_moves(state, plan.target);
  Json quorums = Json::array();
  for (const cluster::PlannedQuorum& quorum : plan.quorums)
    quorums.push_back(planned_quorum_entry(state, quorum));
  Json document{{"hash", cluster::plan_hash_text(plan.hash)},
                {"epoch", plan.epoch},
                {"actions", actions_entry(state, plan.actions)},
                {"arcs", plan.arcs.size()},
                {"replicas", plan.replicas},
                {"bytes", bytes_entry(plan, plan.bytes)},
                {"seconds", seconds_entry(plan.seconds)},
                {"binding", word(plan.binding)},
                {"nodes", nodes_entry(state, plan)},
                {"links", links_entry(state, plan)},
                {"quorums", std::move(quorums)},
                {"warnings", plan.warnings},
                {"moves", moves_entry(state, plan)},
                {"shard_moves", shard_moves_entry(state, shards, sizes)},
                {"owners", node_names(state, plan.target)}};
  add_planned_regions(document, state, plan, sizes);
  return dump_json(document);
}

std::string transfers_json(const ClusterLook& look,
                           const std::vector<cluster::IncomingArc>& incoming,
                           const cluster::Outstanding& left, const ShardSizes& sizes) {
  const State& state = *look.state;
  const auto shards = cluster::shard_moves(state);
  Json change;
  if (state.change) change = state.change->id;
  return dump_json(Json{{"self", node_name(state, look.self)},
                        {"epoch", state.epoch},
                        {"as_of", rfc3339(look.wall)},
                        {"incoming", incoming_entry(state, incoming)},
                        {"change", std::move(change)},
                        {"remaining", remaining_entry(state, left)},
                        {"arcs", under_way_entry(look)},
                        {"shard_moves", shard_moves_entry(state, shards, sizes)}});
}

std::string incoming_json(const State& state, const std::vector<cluster::IncomingArc>& incoming,
                          const strong::Report& shards) {
  Json streams = Json::array();
  for (const strong::ReplicaReport& replica : shards.replicas)
    if (const auto& stream = replica.incoming)
      streams.push_back({{"bucket", replica.bucket},
                         {"shard", replica.shard},
                         {"source", node_name(state, stream->from)},
                         {"bytes", stream->bytes},
                         {"ms", stream->elapsed / std::chrono::milliseconds(1)}});
  return dump_json(Json{{"incoming", incoming_entry(state, incoming)}, {"shards", streams}});
}

Json outage_json(const State& state, WallTime as_of, const std::set<NodeId>& down) {
  Json by_n = Json::array();
  for (const cluster::Outage& outage : cluster::outages(state, down)) {
    by_n.push_back(
        {{"n", outage.n},
         {"defaults", outage.defaults},
         {"buckets", outage.buckets},
         {"buckets_truncated", outage.buckets.size() < outage_bucket_count(state, outage)},
         {"weakened", outage.weakened},
         {"no_reads", outage.no_reads},
         {"no_writes", outage.no_writes},
         {"no_replica", outage.no_replica}});
    add_quorum_place(by_n.back(), state, outage.regions, outage.scope, outage.region);
  }
  const cluster::ShardOutage shards = cluster::shard_outage(state, down);
  Json unavailable = Json::array();
  for (const cluster::ShardName& name : shards.unavailable)
    unavailable.push_back({{"bucket", name.bucket}, {"shard", name.shard}});
  return Json{{"epoch", state.epoch},
              {"as_of", rfc3339(as_of)},
              {"down", node_names(state, down)},
              {"arcs", state.arc_count()},
              {"by_n", std::move(by_n)},
              {"shards", shards.shards},
              {"weakened_shards", shards.weakened},
              {"unavailable_shards", std::move(unavailable)}};
}

std::string doubling_json(const State& state, std::uint32_t arcs_after) {
  return dump_json(Json{{"epoch", state.epoch},
                        {"arcs", state.arc_count()},
                        {"arcs_after", arcs_after},
                        {"nodes", state.table.seats.size()}});
}

std::string applied_json(const cluster::Applied& applied) {
  return dump_json(
      Json{{"epoch", applied.epoch}, {"changed", applied.changed}, {"what", applied.what}});
}

}  // namespace ouro::api
