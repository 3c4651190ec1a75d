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

void shrink_to_layout(BucketProperties& bucket, Layout layout) {
  bucket.regions = std::move(layout);
  bucket.n = replica_count(bucket.regions);
  const unsigned list = largest_list(bucket.regions, bucket.scope);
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
  std::string message =
      "region " + name + " would have no owners, but bucket " + bucket + " is stored there: ";
  if (!has_live_owner(state, state.table.seats, region))
    return {ErrorCode::denied, message + "replace its nodes, or declare the region lost (" +
                                   shell_command({"ouro", "cluster", "lost", "--region", name}) +
                                   ")"};
  const BucketProperties& properties = state.buckets.at(bucket).properties;
  Layout rest = with_owners(properties.regions, after);
  if (rest.empty()) rest = {{after.first, std::min(properties.n, RegionLimits::replicas)}};
  const std::string setting = "regions=" + layout_text(state, rest);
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
  if (bucket.regions.empty() || state.layouts.size() < layouts_max ||
      std::ranges::count(state.layouts, bucket.regions) > 0)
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
  if (state.layouts.empty()) return {};
  for (const auto& [name, bucket] : state.buckets)
    for (const RegionReplicas& part : bucket.properties.regions)
      if (owners_in(after, part.region) == nullptr)
        return layout_needs_region(state, name, part.region, after);
  return {};
}

void prune_layouts(State& state) {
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
