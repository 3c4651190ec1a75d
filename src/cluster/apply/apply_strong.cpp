// The life of a strong bucket: creation, placement reports, eras, forced recovery and the drop.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/shard_placement.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::apply_parts {
namespace {

const StrongBucket* find_strong(const State& state, const std::string& name) {
  const auto at = state.strong.find(name);
  return at == state.strong.end() ? nullptr : &at->second;
}

Error no_strong_bucket(const std::string& name) {
  return refuse(ErrorCode::not_found, "there is no strong bucket " + name);
}

Error strong_bucket_busy(const std::string& name, const StrongBucket& bucket) {
  const bool creating = bucket.phase == StrongPhase::creating;
  return refuse(ErrorCode::busy, "strong bucket " + name + " is being " +
                                     (creating ? "created" : "dropped") + ": try again later");
}

std::string strong_summary(const State& state, const std::string& name,
                           const BucketProperties& properties) {
  std::string text =
      "bucket " + name + ": conflict=strong shards=" + std::to_string(properties.shards) +
      " n=" + std::to_string(properties.n) + " ttl=" + std::to_string(properties.ttl_seconds) +
      " value_max=" + std::to_string(properties.value_max);
  if (properties.quota != 0) text += " quota=" + std::to_string(properties.quota);
  if (properties.shard_mib != 0) text += " shard_mib=" + std::to_string(properties.shard_mib);
  if (properties.history_seconds != 0)
    text += " history=" + std::to_string(properties.history_seconds);
  if (properties.history_mib != 0) text += " history_mib=" + std::to_string(properties.history_mib);
  if (properties.old_values) text += " old_values=true";
  if (properties.aws_settings == AwsSettings::record) text += " aws_settings=record";
  if (properties.type != BucketType::value)
    text.append(" type=").append(cluster::name(properties.type));
  if (!properties.regions.empty()) text += " regions=" + layout_text(state, properties.regions);
  if (properties.home) text.append(" home=").append(region_name(state, *properties.home));
  return text;
}

// A new shard needs a voter that is not lost.
Status check_shard_regions(const State& state, const BucketProperties& properties) {
  if (!properties.regions.empty()) return check_layout(state, properties);
  const Table& table = state.change ? state.change->target : state.table;
  const auto is_lost = [&](const ring::Member& owner) { return state.members.at(owner.id).lost; };
  if (!std::ranges::all_of(ring_members(table.seats, table.first), is_lost)) return {};
  return invalid("all nodes of the first region were declared lost: replace them, or set regions");
}

/// Call it after begin().
void activate_strong(State& state, const CreateStrong& create) {
  BucketProperties properties = within_strong_limits(create.properties);
  const bool keeps = create.step == CreateStep::activate_without_all;
  properties.former = keeps ? bucket(state, create.name).generation : 0;
  properties.layout_family = assign_layout_family(state, properties.regions);
  begin_anew(state, properties);
  StrongBucket strong;
  strong.phase = StrongPhase::active;
  strong.since = state.epoch;
  strong.first_era = strong.era = ++state.era;
  strong.shards.resize(properties.shards);
  for (ShardPlacement& shard : strong.shards) shard.group = strong.era;
  forget_indexes(state, create.name);
  state.strong[create.name] = std::move(strong);
  state.buckets[create.name] = Bucket{std::move(properties), false};
  place_shards(state, Rebalance::no);
}

/// Call it after begin().
void reconfigure_strong(State& state, const std::string& name, BucketProperties wanted) {
  const BucketProperties present = bucket(state, name);
  take_layout(state, present, wanted);
  if (wanted.family() != present.family()) fence_all(state);
  state.buckets[name].properties = std::move(wanted);
  place_shards(state, Rebalance::no);
}

Status check_creation(const State& state, const CreateStrong& create,
                      ShardDemand demand = ShardDemand::request) {
  if (Status checked = check_bucket_name(create.name); !checked) return checked;
  if (create.properties.conflicts != Conflicts::strong)
    return invalid("the properties of a strong bucket must have conflict=strong");
  if (Status checked = check_properties(create.properties); !checked) return checked;
  // A restore replaces the bucket with its indexes.
  if (!state.restore_locks.contains(create.name))
    if (Status kept = check_keeps_indexes(state, create.name, create.properties); !kept)
      return kept;
  if (Status room = apply_parts::check_names(state, create.name); !room) return room;
  if (Status era = check_era(state.era); !era) return era;
  if (Status placed = check_shard_regions(state, create.properties); !placed) return placed;
  if (state.held.contains(create.name) || is_changing(state, create.name))
    return refuse(ErrorCode::busy, "bucket " + create.name + " is being changed: try again later");
  State trial = state;
  begin(trial);
  activate_strong(trial, create);
  return check_shard_room(trial, demand, find_strong(trial, create.name));
}

Result<Applied> suspend_name(State& state, const CreateStrong& create) {
  if (const StrongBucket* const known = find_strong(state, create.name)) {
    if (known->phase != StrongPhase::active) return strong_bucket_busy(create.name, *known);
    return refuse(ErrorCode::busy, "bucket " + create.name + " was just created: try again");
  }
  if (const Status checked = check_creation(state, create); !checked) return checked.error();
  state.strong[create.name].since = begin(state);
  fence_all(state);
  Applied applied = untold(state, "bucket " + create.name + " is suspended");
  applied.change_ended = settle(state);
  return applied;
}

/// Makes the name of a sealed bucket an unconfigured one.
void forget_strong(State& state, const std::string& name) {
  state.strong.edit().erase(name);
  state.tables.erase(name);
  forget_indexes(state, name);
  BucketProperties left;
  begin_anew(state, left);
  state.buckets[name] = Bucket{std::move(left), true};
}

Applied seal_shards(State& state, const std::string& name, const Origin& origin, std::string what) {
  const Epoch epoch = begin(state);
  StrongBucket& bucket = state.strong[name];
  if (std::exchange(bucket.phase, StrongPhase::dropping) != StrongPhase::dropping)
    bucket.since = epoch;
  Applied applied = told(state, origin, std::move(what));
  complete_drops(state, origin);
  applied.change_ended = settle(state);
  return applied;
}

}  // namespace

Status install_successor(State& state, const std::string& name,
                         const BucketProperties& properties) {
  unsigned freed = 0;
  if (state.strong.contains(name)) {
    freed = state.strong.at(name).count() * bucket(state, name).n;
    forget_strong(state, name);
  }
  if (properties.conflicts != Conflicts::strong) return install_bucket(state, name, properties);
  const CreateStrong create{name, CreateStep::activate, 0, properties};
  const bool grows = properties.shards * properties.n > freed;
  Status checked =
      check_creation(state, create, grows ? ShardDemand::request : ShardDemand::repair);
  if (checked) activate_strong(state, create);
  return checked;
}

Status check_era(Era last) {
  if (last < era_max) return {};
  return refuse(ErrorCode::invalid_argument,
                "era " + std::to_string(last) +
                    " is too high: revisions have room for eras up to " + std::to_string(era_max));
}

Status check_not_strong(const State& state, const std::string& name) {
  const StrongBucket* const bucket = find_strong(state, name);
  if (bucket == nullptr) return {};
  if (bucket->phase != StrongPhase::active) return strong_bucket_busy(name, *bucket);
  return invalid("bucket " + name + " is strong: to empty it, drop it and create it again");
}

Result<Applied> set_strong_bucket(State& state, const SetBucket& set, const Origin& origin) {
  const StrongBucket* const known = find_strong(state, set.name);
  if (known == nullptr)
    return refuse(ErrorCode::busy, "bucket " + set.name + " is not strong any more: try again");
  if (known->phase != StrongPhase::active) return strong_bucket_busy(set.name, *known);
  const BucketProperties present = bucket(state, set.name);
  BucketProperties wanted = within_strong_limits(set.properties);
  if (wanted.conflicts != present.conflicts || wanted.type != present.type ||
      (present.watch && !wanted.watch) || wanted.placement != present.placement)
    return invalid(std::string(has_regions(state) ? "only n, regions, home," : "only n,") +
                   " shards, shard_mib, history, history_mib, old_values, aws_settings, quota, ttl "
                   "and value_max of strong bucket " +
                   set.name + " can change, and watch can be turned on: " +
                   (wanted.placement != present.placement
                        ? "run " + convert_command(set.name, "placement=" + wanted.placement)
                        : "export its keys and import them into a new bucket"));
  if (wanted.watch != present.watch) {
    const Status able = require(state.feature_level, Feature::strong_v2,
                                "turning watch on for strong bucket " + set.name);
    if (!able) return invalid(able.error().message);
  }
  if (wanted.shards != present.shards) {
    const Status able = require(state.feature_level, Feature::shard_growth,
                                "changing the shards of strong bucket " + set.name);
    if (!able) return invalid(able.error().message);
  }
  wanted.generation = present.generation;
  wanted.former = present.former;
  wanted.layout_family = present.layout_family;
  const std::string what = strong_summary(state, set.name, wanted);
  if (wanted == present) return already(state, what);
  const bool moves = wanted.regions != present.regions;
  if (const Status placed = check_shard_regions(state, wanted); moves && !placed)
    return placed.error();

  State next = state;
  begin(next);
  reconfigure_strong(next, set.name, std::move(wanted));
  if (const Status room = check_shard_room(next, ShardDemand::request, find_strong(next, set.name));
      !room && (moves || set.properties.n > present.n))
    return room.error();
  if (set.properties.shards > present.shards)
    if (const Status fits = check_growth(next, set.name, set.properties.shards); !fits)
      return fits.error();
  state = std::move(next);
  Applied applied = told(state, origin, what);
  grow_to_minimum(state, set.name, origin);
  applied.change_ended = settle(state);
  return applied;
}

void restore_odd_voters(State& state, const Origin& origin) {
  if (state.change || !supports(state.feature_level, Feature::odd_shard_voters)) return;
  // A forced recovery needs a response from every replica, so it comes first.
  const auto needs_recovery = [&](const ShardPlacement& shard) {
    return has_lost_majority(state, shard);
  };
  std::vector<std::string> names;
  for (const auto& [name, strong] : state.strong)
    if (strong.phase == StrongPhase::active && bucket(state, name).n % 2 == 0 &&
        std::ranges::none_of(strong.shards, needs_recovery))
      names.push_back(name);
  for (const std::string& name : names) {
    BucketProperties wanted = bucket(state, name);
    const std::optional<Layout> layout = with_another_replica(state, wanted.regions);
    if (!layout) continue;
    wanted.regions = *layout;
    wanted.n = replica_count(*layout);
    if (!check_layout(state, wanted)) continue;
    State next = state;
    reconfigure_strong(next, name, wanted);
    if (!check_shard_room(next, ShardDemand::repair)) continue;
    state = std::move(next);
    told(state, origin, strong_summary(state, name, wanted));
  }
}

Result<Applied> drop_strong_bucket(State& state, const std::string& name, const Origin& origin) {
  const StrongBucket& known = state.strong.at(name);
  if (known.phase == StrongPhase::creating) return strong_bucket_busy(name, known);
  if (const Status allowed = check_unprotected(state, name, ""); !allowed) return allowed.error();
  const std::string what = "strong bucket " + name + " is being dropped";
  const bool was_replaced = state.successors.erase(name) > 0;
  if (known.phase == StrongPhase::dropping && !was_replaced) return already(state, what);
  return seal_shards(state, name, origin, what);
}

Result<Applied> replace_strong_bucket(State& state, const ReplaceBucket& replace,
                                      const Origin& origin) {
  const StrongBucket& known = state.strong.at(replace.name);
  if (known.phase == StrongPhase::creating) return strong_bucket_busy(replace.name, known);
  State trial = state;
  begin(trial);
  if (const Status fits = install_successor(trial, replace.name, replace.properties); !fits)
    return fits.error();
  state.successors[replace.name] = replace.properties;
  return seal_shards(state, replace.name, origin,
                     "strong bucket " + replace.name + " is being replaced");
}

void complete_drops(State& state, const Origin& origin) {
  const auto is_silent = [&](const ShardPlacement& shard) {
    return shard.sealed || has_lost_majority(state, shard);
  };
  std::vector<std::string> names;
  for (const auto& [name, bucket] : state.strong)
    if (bucket.phase == StrongPhase::dropping && std::ranges::all_of(bucket.shards, is_silent))
      names.push_back(name);
  for (const std::string& name : names) {
    const auto successor = state.successors.extract(name);
    if (successor.empty()) {
      forget_strong(state, name);
      forget_trigger_reports(state, name + '/');
      state.restore_locks.erase(name);
      state.retry_fences.erase(name);
    }
    // If a limit was reached since the replacement began, the name stays locked.
    const bool replaced = !successor.empty() && install_successor(state, name, successor.mapped());
    told(state, origin, "bucket " + name + (replaced ? " was replaced" : " was dropped"));
  }
}

Result<Applied> carry_out(State& state, const CreateStrong& create, const Origin& origin) {
  if (create.step == CreateStep::suspend) return suspend_name(state, create);
  const StrongBucket* const known = find_strong(state, create.name);
  if (known == nullptr || known->phase != StrongPhase::creating || known->since != create.since) {
    if (create.step == CreateStep::cancel) return already(state, "that creation is over");
    return refuse(ErrorCode::busy,
                  "creating bucket " + create.name + " took too long and was cancelled: try again");
  }
  if (create.step == CreateStep::confirm || create.step == CreateStep::cancel) {
    begin(state);
    if (create.step == CreateStep::confirm) return untold(state, "the suspension is durable");
    state.strong.edit().erase(create.name);
    return untold(state, "the creation of bucket " + create.name + " was cancelled");
  }
  if (const Status checked = check_creation(state, create); !checked) return checked.error();
  // Only a generation that followed the defaults can be kept as a former one.
  if (const auto at = state.buckets.find(create.name);
      create.step == CreateStep::activate_without_all && at != state.buckets.end() &&
      !at->second.dropped)
    return refuse(ErrorCode::busy, "bucket " + create.name +
                                       " is configured, so making it strong needs every member: "
                                       "try again when all are up, or drop it first");
  begin(state);
  activate_strong(state, create);
  Applied applied =
      told(state, origin, strong_summary(state, create.name, bucket(state, create.name)));
  applied.change_ended = settle(state);
  return applied;
}

Result<Applied> carry_out(State& state, const ReportShard& report, const Origin& origin) {
  const StrongBucket* const known = find_strong(state, report.name);
  if (known == nullptr || report.shard >= known->shards.size())
    return no_strong_bucket(report.name);
  const ShardPlacement& before = known->shards[report.shard];
  const std::string title = "shard " + std::to_string(report.shard) + " of bucket " + report.name;
  const bool expected =
      report.sealed ? known->phase == StrongPhase::dropping : report.wanted_at == before.wanted_at;
  if (report.group != before.group || !expected)
    return refuse(ErrorCode::stale_epoch, "the report about " + title + " is out of date");
  const std::string what = title + (report.sealed ? " is sealed" : " has its wanted voters");
  if (report.sealed ? before.sealed : before.settled) return already(state, what);

  begin(state);
  ShardPlacement& shard = state.strong[report.name].shards[report.shard];
  if (report.sealed) {
    shard.sealed = true;
  } else {
    shard.voters = shard.wanted;
    std::ranges::sort(shard.voters);
    shard.replicas = shard.voters;
    shard.settled = true;
  }
  Applied applied = untold(state, what);
  complete_drops(state, origin);
  applied.change_ended = settle(state);
  return applied;
}

Result<Applied> carry_out(State& state, const RecoverShards& recover, const Origin& origin) {
  const StrongBucket* const known = find_strong(state, recover.name);
  if (known == nullptr || known->shards.empty()) return no_strong_bucket(recover.name);
  if (known->era != recover.era)
    return refuse(ErrorCode::stale_epoch,
                  "bucket " + recover.name + " has begun another era meanwhile: check its shards");
  if (const Status era = check_era(state.era); !era) return era.error();
  if (recover.survivors.empty()) return invalid("no shard is named");
  for (const auto& [number, node] : recover.survivors) {
    if (number >= known->shards.size())
      return invalid("there is no shard " + std::to_string(number));
    if (const Status checked = check_member(state, node); !checked) return checked.error();
    if (state.members.at(node).lost) return invalid(title(state, node) + " was declared lost");
  }

  const Epoch epoch = begin(state);
  StrongBucket& bucket = state.strong[recover.name];
  bucket.era = bucket.recovered_era = ++state.era;
  std::string what = "bucket " + recover.name + " was recovered by force, accepting data loss:";
  for (const auto& [number, node] : recover.survivors) {
    ShardPlacement& shard = bucket.shards[number];
    shard.group = bucket.era;
    shard.founders = shard.voters = {node};
    shard.replicas = shard.wanted;
    if (std::ranges::find(shard.wanted, node) == shard.wanted.end()) shard.replicas.push_back(node);
    std::ranges::sort(shard.replicas);
    shard.wanted_at = epoch;
    shard.settled = false;
    what.append(" shard ")
        .append(std::to_string(number))
        .append(" from ")
        .append(title(state, node));
  }
  restart_streams(state, recover.name, origin);
  Applied applied = told(state, origin, std::move(what));
  restore_odd_voters(state, origin);
  return applied;
}

Result<Applied> carry_out(State& state, const RaiseEra& raise, const Origin& origin) {
  const std::string what = "eras up to " + std::to_string(raise.above) + " are used";
  const StrongBucket* const known = find_strong(state, raise.bucket);
  if (!raise.bucket.empty() && (known == nullptr || known->shards.empty()))
    return no_strong_bucket(raise.bucket);
  if (known != nullptr ? known->era > raise.above : state.era >= raise.above)
    return already(state, what);
  if (const Status era = check_era(std::max(state.era, raise.above)); !era) return era.error();
  begin(state);
  state.era = std::max(state.era, raise.above);
  if (known != nullptr) state.strong[raise.bucket].era = ++state.era;
  return told(state, origin, what);
}

}  // namespace ouro::cluster::apply_parts
