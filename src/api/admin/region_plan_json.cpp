#include "api/admin/region_plan_json.hpp"

#include "api/http/region_names.hpp"
#include "cluster/state/layouts.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

/// The arcs and shards on each link together. A sum is null if one of its parts is unknown.
Json crossings_entry(const cluster::State& state, const cluster::TopologyPlan& plan,
                     const ShardSizes& sizes) {
  struct Sum {
    std::uint64_t bytes = 0;
    bool known = true;
  };
  std::map<std::pair<cluster::RegionId, cluster::RegionId>, Sum> links;
  for (const cluster::RegionCrossing& arcs : plan.regions.crossings)
    links[{arcs.from, arcs.to}] = {arcs.bytes, plan.measured};
  for (const cluster::ShardCrossing& shard : plan.regions.shards) {
    Sum& sum = links[{shard.from, shard.to}];
    const auto size = sizes.find(shard.name);
    if (size == sizes.end())
      sum.known = false;
    else
      sum.bytes += size->second;
  }
  Json crossings = Json::array();
  for (const auto& [ends, sum] : links)
    crossings.push_back({{"from", cluster::region_name(state, ends.first)},
                         {"to", cluster::region_name(state, ends.second)},
                         {"bytes", sum.known ? Json(sum.bytes) : Json()}});
  return crossings;
}

void add_crossings_and_votes(Json& document, const cluster::State& state,
                             const cluster::TopologyPlan& plan, const ShardSizes& sizes) {
  Json votes = Json::object();
  for (const auto& [region, count] : plan.regions.voters)
    votes[std::string(cluster::region_name(state, region))] = count;
  Json majority;
  if (plan.regions.majority) majority = cluster::region_name(state, *plan.regions.majority);
  document["crossings"] = crossings_entry(state, plan, sizes);
  document["metadata"] = {{"votes", std::move(votes)}, {"majority", std::move(majority)}};
}

}  // namespace

void add_planned_regions(Json& document, const cluster::State& state,
                         const cluster::TopologyPlan& plan, const ShardSizes& sizes) {
  if (!cluster::has_regions(state)) return;
  const cluster::RegionId first = plan.regions.new_first.value_or(state.table.first);
  for (const cluster::RegionId region : regions_from(state, first)) {
    Json owners = Json::array();
    const auto other = plan.other_targets.find(region);
    if (region == first || other != plan.other_targets.end())
      for (const NodeId owner : region == first ? plan.target : other->second) {
        const cluster::Member* const member = cluster::member(state, owner);
        owners.push_back(member != nullptr ? Json(member->name) : Json());
      }
    document["regions"].push_back({{"name", cluster::region_name(state, region)},
                                   {"first", region == first},
                                   {"owners", std::move(owners)}});
  }
  add_crossings_and_votes(document, state, plan, sizes);
}

void add_quorum_place(Json& entry, const cluster::State& state, const cluster::Layout& layout,
                      cluster::Scope scope, std::optional<cluster::RegionId> serving) {
  if (layout.empty()) return;
  entry["regions"] = cluster::layout_text(state, layout);
  entry["scope"] = cluster::name(scope);
  if (serving) entry["region"] = cluster::region_name(state, *serving);
}

Json planned_quorum_entry(const cluster::State& state, const cluster::PlannedQuorum& quorum) {
  Json entry{{"n", quorum.n},
             {"reads_before", quorum.reads_before},
             {"writes_before", quorum.writes_before},
             {"reads_during", quorum.reads_during},
             {"writes_during", quorum.writes_during}};
  add_quorum_place(entry, state, quorum.regions, quorum.scope, quorum.region);
  return entry;
}

std::size_t outage_bucket_count(const cluster::State& state, const cluster::Outage& outage) {
  return static_cast<std::size_t>(std::ranges::count_if(state.buckets, [&](const auto& entry) {
    const cluster::BucketProperties& bucket = entry.second.properties;
    const bool is_alike =
        outage.regions.empty()
            ? bucket.n == outage.n
            : cluster::effective_layout(bucket, state.table.first) == outage.regions &&
                  bucket.scope == outage.scope;
    return !entry.second.dropped && is_alike && !state.strong.contains(entry.first);
  }));
}

std::string bucket_plan_json(const cluster::State& state, const std::string& bucket,
                             const cluster::BucketProperties& wanted,
                             const cluster::TopologyPlan& plan, const ShardSizes& sizes) {
  const auto text_of = [&state](const cluster::BucketProperties& properties) {
    return cluster::layout_text(state, cluster::effective_layout(properties, state.table.first));
  };
  Json document{{"bucket", bucket},
                {"from", text_of(cluster::bucket(state, bucket))},
                {"to", text_of(wanted)}};
  add_crossings_and_votes(document, state, plan, sizes);
  document["warnings"] = plan.warnings;
  return dump_json(document);
}

std::string region_loss_json(const cluster::State& state, cluster::RegionId region,
                             const cluster::TopologyPlan& plan, const ShardSizes& sizes) {
  std::vector<std::string> nodes;
  for (const auto& [id, member] : state.members)
    if (cluster::region_of(state, id) == region) nodes.push_back(member.name);
  std::vector<std::string> reduced;
  std::size_t reduced_count = 0;
  for (const auto& [name, bucket] : state.buckets) {
    const cluster::Layout& layout = bucket.properties.regions;
    if (bucket.dropped || layout.size() < 2 ||
        std::ranges::count(layout, region, &cluster::RegionReplicas::region) == 0)
      continue;
    if (++reduced_count <= cluster::PlannedRegions::listed_max) reduced.push_back(name);
  }
  Json document{{"region", cluster::region_name(state, region)},
                {"nodes", nodes},
                {"buckets_lost", plan.regions.lost_buckets},
                {"buckets_lost_count", plan.regions.lost_bucket_count},
                {"loses_unconfigured", plan.regions.loses_unconfigured},
                {"buckets_reduced", reduced},
                {"buckets_reduced_count", reduced_count}};
  add_crossings_and_votes(document, state, plan, sizes);
  document["warnings"] = plan.warnings;
  return dump_json(document);
}

}  // namespace ouro::api
