#include "strong/routing/shard_census.hpp"

#include "raft/quorum.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>

namespace ouro::strong {
namespace {

const ReplicaSurvey* survey_of(const Census& census, NodeId node, unsigned shard) {
  const auto surveys = census.find(node);
  if (surveys == census.end()) return nullptr;
  const auto at = std::ranges::find(surveys->second, shard, &ReplicaSurvey::shard);
  return at == surveys->second.end() ? nullptr : &*at;
}

bool is_gone(const cluster::State& state, NodeId node) {
  const cluster::Member* const known = cluster::member(state, node);
  return known == nullptr || known->lost;
}

auto advancement(const ReplicaSurvey& survey) {
  return std::tuple(survey.intact, survey.group, survey.last_term, survey.last);
}

}  // namespace

ShardStatus shard_status(const cluster::StrongBucket& bucket, unsigned shard,
                         const Census& census) {
  const cluster::ShardPlacement& placement = bucket.shards[shard];
  ShardStatus status;
  status.shard = shard;
  status.voters = placement.voters;
  for (const NodeId node : placement.replicas) {
    const ReplicaSurvey* const survey = survey_of(census, node, shard);
    if (survey == nullptr || !survey->serves || survey->group != placement.group ||
        survey->term < status.term.value_or(0))
      continue;
    const raft::Configuration& members = survey->configuration;
    const bool moves = !placement.settled || members.is_joint() || !members.learners.empty();
    status = {shard,          moves ? ShardState::moving : ShardState::ok,
              node,           survey->term,
              members.voters, members.learners,
              survey->bytes,  survey->prepared};
  }
  return status;
}

Result<std::optional<NodeId>> choose_survivor(const cluster::State& state,
                                              const cluster::StrongBucket& bucket, unsigned shard,
                                              const Census& census) {
  const cluster::ShardPlacement& placement = bucket.shards[shard];
  const std::optional<NodeId> not_needed;
  if (shard_status(bucket, shard, census).leader) return not_needed;
  NodeId survivor = placement.wanted.front(), silent = raft::no_node;
  const ReplicaSurvey* best = nullptr;
  std::set<NodeId> may_vote;
  for (const NodeId node : placement.replicas) {
    if (is_gone(state, node)) continue;
    const ReplicaSurvey* const survey = survey_of(census, node, shard);
    if (survey == nullptr || survey->group != placement.group) {
      silent = node;
      may_vote.insert(node);
      continue;
    }
    if (!survey->forgot) may_vote.insert(node);
    if (best != nullptr && advancement(*survey) <= advancement(*best)) continue;
    best = survey;
    survivor = node;
  }
  const raft::Configuration reported{placement.voters, {}, {}};
  const bool knows_members = best != nullptr && best->intact;
  if (raft::is_majority(knows_members ? best->configuration : reported, may_vote))
    return not_needed;
  if (silent != raft::no_node)
    return Error{ErrorCode::denied,
                 cluster::title(state, silent) + " has a replica of shard " +
                     std::to_string(shard) +
                     " that does not respond: start that node, or declare it lost (ouro cluster "
                     "lost)"};
  return std::optional(survivor);
}

}  // namespace ouro::strong
