// Doubling the shards of a strong bucket.
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

/// Null unless the bucket is strong and active.
const StrongBucket* find_active(const State& state, const std::string& name) {
  const auto at = state.strong.find(name);
  return at != state.strong.end() && at->second.phase == StrongPhase::active ? &at->second
                                                                             : nullptr;
}

/// Places a child for every shard. After an error, `state` must be discarded.
Status add_children(State& state, const std::string& name) {
  if (state.strong.at(name).count() >= shards_max)
    return invalid("bucket " + name + " has " + std::to_string(shards_max) +
                   " shards, which is the limit");
  if (Status era = check_era(state.era); !era) return era;
  // The bucket keeps its era, because a new one would end every term and snapshot scan. The groups
  // need a new one, or a node that was repaired since could not found them.
  ShardPlacement child;
  child.group = ++state.era;
  child.incoming = true;
  StrongBucket& grown = state.strong[name];
  grown.shards.resize(2 * grown.shards.size(), child);
  ++grown.doublings;
  place_shards(state, Rebalance::no);
  if (state.strong.at(name).shards.back().wanted.empty())
    return invalid("all nodes in the regions of bucket " + name +
                   " were declared lost: replace them first");
  const StrongBucket& placed = state.strong.at(name);
  const bool is_requested = placed.count() <= bucket(state, name).shards;
  return check_shard_room(state, is_requested ? ShardDemand::request : ShardDemand::size, &placed);
}

/// Error busy if a doubling must wait.
Status check_ready_to_double(const State& state, const std::string& name) {
  const StrongBucket& known = state.strong.at(name);
  if (known.is_growing()) return refuse(ErrorCode::busy, "bucket " + name + " is growing already");
  const auto is_lost = [&](const ShardPlacement& shard) { return has_lost_majority(state, shard); };
  if (std::ranges::none_of(known.shards, is_lost)) return {};
  return refuse(ErrorCode::busy,
                "a shard of bucket " + name + " has lost its majority: recover the bucket first");
}

/// Call it after begin(). After an error, `state` must be discarded.
Result<Applied> begin_doubling(State& state, const std::string& name, const Origin& origin) {
  if (const Status ready = check_ready_to_double(state, name); !ready) return ready.error();
  if (const Status added = add_children(state, name); !added) return added.error();
  return told(state, origin,
              "bucket " + name + " is growing to " + std::to_string(state.strong.at(name).count()) +
                  " shards");
}

}  // namespace

Status check_growth(const State& state, const std::string& name, unsigned shards) {
  State trial = state;
  while (trial.strong.at(name).count() < shards)
    if (Status added = add_children(trial, name); !added) return added;
  return {};
}

void grow_to_minimum(State& state, const std::string& name, const Origin& origin) {
  if (state.strong.at(name).count() >= bucket(state, name).shards) return;
  // If it cannot begin now, the metadata leader proposes GrowShards later.
  if (State next = state; begin_doubling(next, name, origin)) state = std::move(next);
}

Result<Applied> carry_out(State& state, const GrowShards& grow, const Origin& origin) {
  const StrongBucket* const known = find_active(state, grow.name);
  if (known == nullptr || known->first_era != grow.first_era || known->count() < grow.from)
    return refuse(ErrorCode::not_found, "there is no such strong bucket " + grow.name);
  if (known->count() > grow.from) return already(state, "bucket " + grow.name + " has grown");
  State next = state;
  begin(next);
  Result<Applied> applied = begin_doubling(next, grow.name, origin);
  if (applied) state = std::move(next);
  return applied;
}

Result<Applied> carry_out(State& state, const ReportSplit& report, const Origin& origin) {
  const StrongBucket* const known = find_active(state, report.name);
  const std::string title = "shard " + std::to_string(report.shard) + " of bucket " + report.name;
  if (known == nullptr || report.shard >= known->count())
    return refuse(ErrorCode::not_found, "there is no " + title);
  // A forced recovery may have undone what a leader of an earlier era reports.
  if (report.era < known->era || report.depth > depth_for(known->count()))
    return refuse(ErrorCode::stale_epoch, "the report about " + title + " is out of date");
  const unsigned depth = known->depth(report.shard);
  if (report.depth <= depth) return already(state, title + " has split");

  begin(state);
  StrongBucket& grown = state.strong[report.name];
  grown.shards[child_shard(report.shard, depth)].incoming = false;
  if (grown.is_growing()) return untold(state, title + " has split");
  Applied applied =
      told(state, origin,
           "bucket " + report.name + " has grown to " + std::to_string(grown.count()) + " shards");
  grow_to_minimum(state, report.name, origin);
  return applied;
}

}  // namespace ouro::cluster::apply_parts
