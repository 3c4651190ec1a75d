#include "cluster/planning/bucket_trial.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/planning/shard_moves.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/shard_placement.hpp"

#include <vector>

namespace ouro::cluster {
namespace {

Error needs_unreachable_nodes(const std::vector<std::string>& nodes) {
  std::string names;
  for (const std::string& name : nodes) names += (names.empty() ? "" : ", ") + name;
  return {ErrorCode::busy, "configuring it needs nodes that are unreachable (" + names +
                               "): start them, or declare them lost (ouro cluster lost)"};
}

}  // namespace

Status BucketTrial::drop(const std::string& name) {
  if (state_.strong.contains(name)) {
    std::vector<ShardPlacement>& shards = state_.strong[name].shards;
    for (const ShardName& stopped : shard_outage(state_, down_).unavailable)
      if (stopped.bucket == name && !has_lost_majority(state_, shards.at(stopped.shard)))
        return Error{ErrorCode::busy,
                     "dropping it needs a majority of shard " + std::to_string(stopped.shard) +
                         ": start its nodes, or declare them lost (ouro cluster lost)"};
    for (ShardPlacement& shard : shards) shard.sealed = true;
    // So that the command below completes a drop that is under way.
    if (StrongPhase& phase = state_.strong[name].phase; phase == StrongPhase::dropping)
      phase = StrongPhase::active;
  }
  return is_configured(state_, name) ? execute(DropBucket{name}) : execute(TruncateBucket{name});
}

Status BucketTrial::configure(const std::string& name, const BucketProperties& properties) {
  if (state_.strong.contains(name)) return execute(SetBucket{name, properties});
  if (properties.conflicts == Conflicts::strong) return create_strong(name, properties);
  const BucketProperties present = bucket(state_, name);
  const std::vector<std::string> missing =
      unreachable_holders(state_, name, [this](NodeId node) { return !down_.contains(node); });
  const bool moves = !same_place(present, properties);
  if (depends_on_keys(present, properties) &&
      missing.size() >= unseen_from(state_, name, properties)) {
    if (moves) return needs_unreachable_nodes(missing);
    // New quorums then take effect through a change, of which one can run at a time.
    Status set = execute(SetBucket{name, properties, BucketContent::some});
    return !set && set.error().code == ErrorCode::busy ? needs_unreachable_nodes(missing) : set;
  }
  if (moves)
    if (Status held = execute(HoldBucket{name}); !held) return held;
  return execute(SetBucket{name, properties, BucketContent::nothing});
}

Status BucketTrial::create_strong(const std::string& name, const BucketProperties& properties) {
  Status suspended = execute(CreateStrong{name, CreateStep::suspend, 0, properties});
  if (!suspended) return suspended;
  std::vector<std::string> missing;
  for (const auto& [id, known] : state_.members)
    if (down_.contains(id) && !known.lost) missing.push_back(known.name);
  if (!missing.empty()) return needs_unreachable_nodes(missing);
  const Epoch since = state_.strong.at(name).since;
  return execute(CreateStrong{name, CreateStep::activate, since, properties});
}

Status BucketTrial::execute(CommandBody body) {
  const Command command{std::move(body), {}};
  if (Status able = check_level(command, state_.feature_level); !able) return able;
  const Result<Applied> applied = apply(state_, command);
  return applied ? Status() : applied.error();
}

}  // namespace ouro::cluster
