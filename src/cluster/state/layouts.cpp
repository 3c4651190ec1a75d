#include "cluster/state/layouts.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cluster/state/families.hpp"
#include "cluster/state/quorum_needs.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cluster {
namespace {

bool has_live_owner(const State& state, const std::map<NodeId, Seat>& seats, RegionId region) {
  return std::ranges::any_of(seats, [&](const auto& entry) {
    return entry.second.region == region && entry.second.weight > 0 &&
           !state.members.at(entry.first).lost;
  });
}

Layout with_owners(Layout layout, const Table& table) {
  std::erase_if(
      layout, [&](const RegionReplicas& part) { return owners_in(table, part.region) == nullptr; });
  return layout;
}

/// The layout can be empty only if the bucket follows the defaults.
void shrink_to_layout(BucketProperties& bucket, Layout layout) {
  bucket.n = layout.empty() ? bucket.configured_n() : replica_count(layout);
  if (layout.empty()) bucket.layout_family = 0;
  bucket.regions = std::move(layout);
  const unsigned list = largest_list(effective_layout(bucket, {}), bucket.scope);
  bucket.r = std::min(bucket.r, list);
  bucket.w = std::min(bucket.w, list);
  bucket.pr = std::min(bucket.pr, static_cast<unsigned>(votes(bucket.r, list)));
  bucket.pw = std::min(bucket.pw, static_cast<unsigned>(votes(bucket.w, list)));
  if (bucket.home && std::ranges::count(bucket.regions, *bucket.home, &RegionReplicas::region) == 0)
    bucket.home.reset();
}

Error layout_needs_region(const State& state, const std::string& bucket, RegionId region,
                          const Table& after) {
  const std::string name(region_name(state, region));
  std::string message = "region " + name + " would have no owners, but " +
                        (bucket.empty() ? "it is one of the default regions: "
                                        : "bucket " + bucket + " is stored there: ");
  if (!has_live_owner(state, state.table.seats, region))
    return {ErrorCode::denied, message + "replace its nodes, or declare the region lost (" +
                                   shell_command({"ouro", "cluster", "lost", "--region", name}) +
                                   ")"};
  const BucketProperties properties = cluster::bucket(state, bucket);
  Layout rest = with_owners(properties.regions, after);
  if (rest.empty()) rest = {{after.first, std::min(properties.n, RegionLimits::replicas)}};
  const std::string setting = "regions=" + layout_text(state, rest);
  if (bucket.empty())
    return {ErrorCode::denied, message + "change them first (" +
                                   shell_command({"ouro", "bucket", "defaults", setting}) + ")"};
  return {ErrorCode::denied,
          message + "move the bucket out first (" +
              shell_command(with_operands({"ouro", "bucket", "set"}, {bucket, setting})) + ")"};
}

}  // namespace

const std::vector<NodeId>* owners_in(const Table& table, RegionId region) {
  if (region == table.first) return &table.owners;
  const auto at = table.other_owners.find(region);
  return at != table.other_owners.end() ? &at->second : nullptr;
}

std::vector<ring::Member> ring_members(const std::map<NodeId, Seat>& seats, RegionId region) {
  std::vector<ring::Member> members;
  for (const auto& [node, seat] : seats)
    if (seat.region == region && seat.weight > 0) members.push_back({node, seat.zone, seat.weight});
  return members;
}

RegionId first_region_with(const State& state, const std::map<NodeId, Seat>& seats) {
  if (!ring_members(seats, state.table.first).empty()) return state.table.first;
  for (const auto& [region, name] : state.regions)
    if (has_live_owner(state, seats, region)) return region;
  return state.table.first;
}

Table table_after(const State& state, std::vector<NodeId> owners, OtherOwners others) {
  Table table{std::move(owners), seats_after(state), {}, std::move(others)};
  table.first = first_region_with(state, table.seats);
  return table;
}

std::vector<RegionId> internal_regions(const State& state, const Table& after) {
  std::vector<RegionId> regions;
  for (const auto& [region, name] : state.regions)
    if ((region != RegionId{} || region != state.table.first) &&
        owners_in(state.table, region) != nullptr && owners_in(after, region) != nullptr)
      regions.push_back(region);
  return regions;
}

std::map<RegionId, ring::Ring> all_rings(const Table& table) {
  std::map<RegionId, ring::Ring> rings = region_rings(table, 0).others;
  rings.emplace(table.first, ring_of(table, 0));
  return rings;
}

std::vector<NodeId> list_of(const std::map<RegionId, ring::Ring>& rings, const Layout& layout,
                            ring::Arc arc) {
  std::vector<NodeId> list;
  for (const RegionReplicas& part : layout) {
    const auto ring = rings.find(part.region);
    if (ring == rings.end()) continue;
    std::vector<NodeId> regional = ring->second.preference_list(arc, part.n);
    if (list.empty())
      list = std::move(regional);
    else
      list.insert(list.end(), regional.begin(), regional.end());
  }
  return list;
}

ListParts by_region(const State& state, std::span<const NodeId> list) {
  return split_by_region(list, [&state](NodeId node) { return region_of(state, node); });
}

unsigned replica_count(const Layout& layout) {
  unsigned sum = 0;
  for (const RegionReplicas& part : layout) sum += part.n;
  return sum;
}

Layout actual_layout(const BucketProperties& bucket, const Table& table) {
  Layout layout = with_owners(effective_layout(bucket, table.first), table);
  for (RegionReplicas& part : layout)
    part.n = std::min(part.n, static_cast<unsigned>(ring_members(table.seats, part.region).size()));
  return layout;
}

unsigned largest_list(const Layout& layout, Scope scope) {
  if (scope == Scope::global || layout.empty()) return replica_count(layout);
  return std::ranges::max(layout, {}, &RegionReplicas::n).n;
}

std::string layout_text(const State& state, const Layout& layout) {
  std::string text;
  for (const RegionReplicas& part : layout) {
    if (!text.empty()) text += ',';
    text.append(region_name(state, part.region)).append(":").append(std::to_string(part.n));
  }
  return text;
}

bool is_regional(const BucketProperties& bucket) {
  return !bucket.regions.empty() || bucket.layout_family != 0 || bucket.scope != Scope::local ||
         bucket.home.has_value();
}

bool is_stored_only_in(const State& state, const BucketProperties& bucket, RegionId region) {
  const Layout layout = effective_layout(bucket, state.table.first);
  return layout.size() == 1 && layout.front().region == region;
}

void take_default_regions(BucketProperties& bucket, const BucketProperties& defaults) {
  if (!follows_defaults(bucket, defaults) || bucket.regions == defaults.regions) return;
  bucket.layout_family = defaults.family();
  shrink_to_layout(bucket, defaults.regions);
}

void spread_default_regions(State& state) {
  std::vector<std::string> names;
  for (const auto& [name, bucket] : state.buckets)
    if (!bucket.dropped && follows_defaults(bucket.properties, state.defaults) &&
        bucket.properties.regions != state.defaults.regions)
      names.push_back(name);
  for (const std::string& name : names)
    take_default_regions(state.buckets[name].properties, state.defaults);
}

std::set<RegionId> unreachable_regions(const State& state,
                                       const std::function<bool(NodeId)>& is_down) {
  std::set<RegionId> down, up;
  if (!has_regions(state)) return down;
  for (const auto& [node, member] : state.members)
    if (!member.lost) (is_down(node) ? down : up).insert(region_of(state, node));
  std::erase_if(down, [&up](RegionId region) { return up.contains(region); });
  return down;
}

std::string regions_title(const State& state, const std::set<RegionId>& regions) {
  std::string text = regions.size() == 1 ? "region " : "regions ";
  for (const RegionId region : regions)
    text.append(region == *regions.begin() ? "" : ", ").append(region_name(state, region));
  return text;
}

Status check_layout(const State& state, const BucketProperties& bucket) {
  for (const RegionReplicas& part : bucket.regions) {
    const std::string name(region_name(state, part.region));
    if (name.empty())
      return invalid("regions names a region that has no members: see ouro cluster status");
    const bool now = has_live_owner(state, state.table.seats, part.region);
    const bool then =
        state.change ? has_live_owner(state, state.change->target.seats, part.region) : now;
    if (now != then)
      return invalid("the running topology change adds or removes region " + name +
                     ": wait for it to finish");
    if (!now)
      return invalid("region " + name +
                     " has no node that can store data: join nodes with a weight above 0 to it, "
                     "then run ouro cluster plan and commit the plan");
  }
  if (bucket.regions.empty() || bucket.has_default_regions() ||
      state.layouts.size() < layouts_max || std::ranges::count(state.layouts, bucket.regions) > 0)
    return {};
  return Error{ErrorCode::busy, "the cluster has had " + std::to_string(layouts_max) +
                                    " different values of regions, which is the limit: use a value "
                                    "that a bucket has or had"};
}

unsigned assign_layout_family(State& state, const Layout& layout) {
  if (layout.empty()) return 0;
  const auto index = std::ranges::find(state.layouts, layout) - state.layouts.begin();
  if (index == std::ssize(state.layouts)) state.layouts.push_back(layout);
  return layout_family(static_cast<unsigned>(index) + 1);
}

Status check_layouts_keep_owners(const State& state, const Table& after) {
  for (const RegionReplicas& part : state.defaults.regions)
    if (owners_in(after, part.region) == nullptr)
      return layout_needs_region(state, {}, part.region, after);
  if (state.layouts.empty()) return {};
  for (const auto& [name, bucket] : bucket_classes(state))
    for (const RegionReplicas& part : bucket.properties.regions)
      if (owners_in(after, part.region) == nullptr)
        return layout_needs_region(state, name, part.region, after);
  return {};
}

Status check_enough_nodes(const State& state, const std::map<NodeId, Seat>& seats) {
  const auto fits = [&](const std::string& whose, const BucketProperties& bucket) -> Status {
    for (const RegionReplicas& part : effective_layout(bucket, state.table.first)) {
      const std::size_t left = ring_members(seats, part.region).size();
      if (left >=
          std::min<std::size_t>(part.n, ring_members(state.table.seats, part.region).size()))
        continue;
      return Error{ErrorCode::denied,
                   whose + " would have fewer nodes (" + std::to_string(left) +
                       ") than replicas (" + std::to_string(part.n) + ")" +
                       (has_regions(state) ? " in " + regions_title(state, {part.region}) : "") +
                       ": add a node"};
    }
    return {};
  };
  for (const auto& [name, bucket] : bucket_classes(state))
    if (Status fit = fits("bucket " + name, bucket.properties); !fit && !bucket.dropped) return fit;
  return fits("buckets with the default properties", state.defaults);
}

void prune_layouts(State& state) {
  if (Layout rest = with_owners(state.defaults.regions, state.table);
      rest != state.defaults.regions) {
    shrink_to_layout(state.defaults, std::move(rest));
    spread_default_regions(state);
  }
  if (state.layouts.empty()) return;
  for (Layout& layout : state.layouts) layout = with_owners(std::move(layout), state.table);
  std::vector<std::pair<std::string, Layout>> pruned;
  for (const auto& [name, bucket] : state.buckets) {
    Layout rest = with_owners(bucket.properties.regions, state.table);
    if (rest != bucket.properties.regions) pruned.emplace_back(name, std::move(rest));
  }
  for (auto& [name, layout] : pruned)
    shrink_to_layout(state.buckets[name].properties, std::move(layout));
}

}  // namespace ouro::cluster
