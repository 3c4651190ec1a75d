// What plans mean for the regions, as JSON. Pure.
#pragma once

#include "api/admin/shard_sizes.hpp"
#include "api/http/json_parts.hpp"
#include "cluster/planning/topology_plan.hpp"
#include "cluster/planning/what_if.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace ouro::api {

/// Adds `regions`, `crossings` and `metadata` to the document of a topology plan, if the cluster
/// has several regions.
void add_planned_regions(Json& document, const cluster::State& state,
                         const cluster::TopologyPlan& plan, const ShardSizes& sizes);

/// Adds `regions`, `scope` and `region` to an entry about the buckets with one layout. Nothing if
/// `layout` is empty. `serving` is set if the entry concerns the requests of one region.
void add_quorum_place(Json& entry, const cluster::State& state, const cluster::Layout& layout,
                      cluster::Scope scope, std::optional<cluster::RegionId> serving);

/// An entry of `quorums` in a plan.
Json planned_quorum_entry(const cluster::State& state, const cluster::PlannedQuorum& quorum);

/// How many configured buckets have the replicas and scope that `outage` is about.
std::size_t outage_bucket_count(const cluster::State& state, const cluster::Outage& outage);

/// The response to a dry run that gives `bucket` the properties `wanted`.
std::string bucket_plan_json(const cluster::State& state, const std::string& bucket,
                             const cluster::BucketProperties& wanted,
                             const cluster::TopologyPlan& plan, const ShardSizes& sizes);

/// What declaring `region` lost would do.
std::string region_loss_json(const cluster::State& state, cluster::RegionId region,
                             const cluster::TopologyPlan& plan, const ShardSizes& sizes);

}  // namespace ouro::api
