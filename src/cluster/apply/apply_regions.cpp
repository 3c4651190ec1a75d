// The life of a region: its creation by a join, its name, and its loss.
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cluster::apply_parts {
namespace {

Error no_such_region(const std::string& name) {
  return refuse(ErrorCode::not_found,
                "there is no region " + name + ": see ouro cluster status for the regions");
}

// State::regions is empty if it would only name region 0 `default`.
void set_region_name(State& state, RegionId region, const std::string& name) {
  if (state.regions.empty()) state.regions.emplace(RegionId{}, default_region);
  state.regions[region] = name;
  forget_empty_regions(state);
}

std::vector<NodeId> members_of_region(const State& state, RegionId region) {
  std::vector<NodeId> nodes;
  for (const auto& [node, member] : state.members)
    if (region_of(state, node) == region) nodes.push_back(node);
  return nodes;
}

// What declaring the region's nodes lost would do to the keys that the running change moves.
std::string moving_keys_warning(const State& state, RegionId region) {
  if (!state.change) return "";
  bool from = state.table.first == region, to = state.change->target.first == region;
  std::string what = "the buckets without regions";
  if (const std::optional<BucketChange>& moving = state.change->bucket; moving) {
    from = is_stored_only_in(state, bucket(state, moving->name), region);
    to = is_stored_only_in(state, moving->properties, region);
    what = bucket_title(moving->name);
  }
  if (from == to) return "";
  if (from)
    return ". The change copies " + what +
           " from this region, so the keys that are still only there would be lost";
  return ". The change moves " + what +
         " to this region alone, so the keys that have moved would be lost; to keep the others, "
         "abort it first (ouro cluster abort)";
}

// Only one change runs at a time. Declaring the nodes lost lets the running one end without them.
Error change_blocks_loss(const State& state, RegionId region) {
  std::vector<std::string> words{"ouro", "cluster", "lost", "--accept-data-loss"};
  std::vector<std::string> names;
  for (const NodeId node : members_of_region(state, region))
    if (!state.members.at(node).lost) names.push_back(state.members.at(node).name);
  std::string message =
      "a topology change is running: wait for it to finish, or abort it, and then try again";
  if (!names.empty())
    message += ". If it waits for this region, first declare the region's nodes lost (" +
               shell_command(with_operands(std::move(words), names)) + ")";
  return refuse(ErrorCode::busy, message + moving_keys_warning(state, region));
}

// The regions of a shard's voters that outlive `lost`, with an odd sum. Empty if there is none.
Layout surviving_layout(const State& state, const ShardPlacement& shard, RegionId lost) {
  Layout layout;
  for (const NodeId node : shard.voters) {
    const Member* const voter = member(state, node);
    if (voter == nullptr || voter->lost || region_of(state, node) == lost) continue;
    const RegionId region = region_of(state, node);
    const auto part = std::ranges::find(layout, region, &RegionReplicas::region);
    if (part == layout.end())
      layout.push_back({region, 1});
    else
      ++part->n;
  }
  if (!layout.empty() && replica_count(layout) % 2 == 0) ++layout.front().n;
  return layout;
}

// The property `regions` of a strong bucket changes before its shards move.
Status check_shards_arrived(const State& state, RegionId region) {
  for (const auto& [name, strong] : state.strong) {
    const BucketProperties properties = bucket(state, name);
    if (strong.phase != StrongPhase::active || !is_stored_only_in(state, properties, region))
      continue;
    for (const ShardPlacement& shard : strong.shards) {
      const Layout back = surviving_layout(state, shard, region);
      if (back.empty()) continue;
      std::vector<std::string> operands{name, "regions=" + layout_text(state, back)};
      if (properties.home) operands.emplace_back("home=");
      return refuse(
          ErrorCode::denied,
          "strong bucket " + name +
              " is moving to this region and would be dropped with it, but still has replicas "
              "elsewhere: first move it back (" +
              shell_command(with_operands({"ouro", "bucket", "set"}, operands)) +
              "), or drop it. Shards that already depend on this region need a forced recovery");
    }
  }
  return {};
}

void drop_buckets_stored_only_in(State& state, RegionId region, const Origin& origin) {
  std::vector<std::string> names;
  for (const auto& [name, bucket] : state.buckets) {
    // Other buckets without `regions` keep their properties, and are empty in the next first
    // region.
    const bool tied =
        (!bucket.properties.regions.empty() && !bucket.properties.has_default_regions()) ||
        state.strong.contains(name);
    if (!bucket.dropped && tied && is_stored_only_in(state, bucket.properties, region))
      names.push_back(name);
  }
  for (const std::string& name : names) {
    const auto strong = state.strong.find(name);
    if (strong != state.strong.end() && strong->second.phase != StrongPhase::creating)
      state.strong.edit().erase(name);
    state.successors.erase(name);
    forget_indexes(state, name);
    state.tables.erase(name);
    forget_trigger_reports(state, name + '/');
    BucketProperties left;
    begin_anew(state, left);
    state.buckets[name] = Bucket{std::move(left), true};
    told(state, origin, "bucket " + name + " was dropped with its only region");
  }
}

bool has_same_layout(const BucketProperties& a, const BucketProperties& b) {
  return a.regions == b.regions && a.has_default_regions() == b.has_default_regions();
}

Table table_without(const State& state, RegionId region) {
  Table table = state.table;
  std::erase_if(table.seats, [region](const auto& seat) { return seat.second.region == region; });
  table.other_owners.erase(region);
  table.first = first_region_with(state, table.seats);
  if (auto promoted = table.other_owners.extract(table.first); !promoted.empty())
    table.owners = std::move(promoted.mapped());
  return table;
}

}  // namespace

void forget_empty_regions(State& state) {
  std::erase_if(state.regions,
                [&](const auto& region) { return members_of_region(state, region.first).empty(); });
  if (state.regions.size() == 1 && state.regions.begin()->first == RegionId{} &&
      state.regions.begin()->second == default_region)
    state.regions.clear();
}

Status check_joined_region(const State& state, const std::string& name) {
  if (name.empty() || region_named(state, name)) return {};
  if (Status named = check_region_name(name); !named) return named;
  if (state.regions.size() >= RegionLimits::regions)
    return refuse(ErrorCode::busy, "the cluster has " + std::to_string(state.regions.size()) +
                                       " regions, which is the limit: join one of them");
  if (state.next_region > region_id_max)
    return refuse(ErrorCode::busy, "the cluster has had " + std::to_string(state.next_region) +
                                       " regions, which is the limit: join an existing one");
  return {};
}

void enter_region(State& state, NodeId node, const std::string& name) {
  const std::optional<RegionId> known =
      name.empty() ? state.table.first : region_named(state, name);
  const RegionId region = known ? *known : RegionId{state.next_region++};
  state.staged.at(node).seat.region = region;
  if (!known) set_region_name(state, region, name);
}

Status check_new_layout(const State& state, const BucketProperties& present,
                        const BucketProperties& wanted) {
  return has_same_layout(present, wanted) ? Status() : check_layout(state, wanted);
}

// After a loss two families can have equal layouts, and a bucket must stay in its own.
void take_layout(State& state, const BucketProperties& present, BucketProperties& wanted) {
  if (wanted.has_default_regions()) return;
  wanted.layout_family = has_same_layout(present, wanted)
                             ? present.layout_family
                             : assign_layout_family(state, wanted.regions);
}

bool removes_lost_region(const State& state) {
  if (!state.change || state.change->aborting) return false;
  return std::ranges::any_of(state.regions, [&](const auto& region) {
    const std::vector<ring::Member> owners = ring_members(state.table.seats, region.first);
    const auto is_lost = [&](const ring::Member& owner) { return state.members.at(owner.id).lost; };
    return !owners.empty() && owners_in(state.change->target, region.first) == nullptr &&
           std::ranges::all_of(owners, is_lost);
  });
}

Result<Applied> carry_out(State& state, const RenameRegion& rename, const Origin& origin) {
  if (const Status named = check_region_name(rename.from); !named) return named.error();
  if (const Status named = check_region_name(rename.to); !named) return named.error();
  const std::optional<RegionId> region = region_named(state, rename.from);
  if (!region) return no_such_region(rename.from);
  const std::string what = "region " + rename.from + " is now named " + rename.to;
  if (rename.from == rename.to) return already(state, what);
  if (region_named(state, rename.to))
    return refuse(ErrorCode::exists,
                  "there is already a region " + rename.to + ": choose another name");

  begin(state);
  set_region_name(state, *region, rename.to);
  return told(state, origin, what);
}

// The region's nodes leave in a change like any other, so that the remaining replicas obtain the
// `global` writes that only a few of them have. The change prunes the layouts when it ends.
Result<Applied> carry_out(State& state, const LoseRegion& lose, const Origin& origin) {
  if (const Status named = check_region_name(lose.region); !named) return named.error();
  const std::optional<RegionId> region = region_named(state, lose.region);
  if (!region) return no_such_region(lose.region);
  const std::string what = "region " + lose.region + " was declared lost, accepting loss of data";
  if (removes_lost_region(state) && owners_in(state.table, *region) != nullptr &&
      std::ranges::none_of(state.change->target.seats,
                           [&](const auto& seat) { return seat.second.region == *region; }))
    return already(state, what);
  const auto survives = [&](const auto& seat) {
    return seat.second.region != *region && seat.second.weight > 0 &&
           !state.members.at(seat.first).lost;
  };
  if (std::ranges::none_of(state.table.seats, survives))
    return invalid("no node with data would remain: bootstrap a new cluster instead");
  if (!lose.accept_data_loss)
    return refuse(ErrorCode::denied,
                  "acknowledged writes may exist only in region " + lose.region +
                      ": bring it back, or accept the data loss (--accept-data-loss)");
  if (state.change) return change_blocks_loss(state, *region);
  if (const Status arrived = check_shards_arrived(state, *region); !arrived) return arrived.error();

  state.staged_at = begin(state);
  Change change;
  change.origin = origin;
  change.target = table_without(state, *region);
  drop_buckets_stored_only_in(state, *region, origin);
  const std::vector<NodeId> nodes = members_of_region(state, *region);
  mark_lost(state, nodes, origin);
  for (const NodeId node : nodes) {
    state.staged.erase(node);
    if (state.table.seats.contains(node))
      change.actions.emplace(node, Action{ActionKind::leave, NodeId{}, Seat{}, origin});
    else
      remove_member(state, node);
  }
  complete_drops(state, origin);
  return begin_change(state, std::move(change), what);
}

}  // namespace ouro::cluster::apply_parts
