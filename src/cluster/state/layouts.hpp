// The regions of a State: who owns arcs in each, and which layouts its buckets may have.
#pragma once

#include "cluster/state/state.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace ouro::cluster {

/// The owners by arc in each region but the first.
using OtherOwners = std::map<RegionId, std::vector<NodeId>>;

/// Null if the region has no owners.
[[nodiscard]] const std::vector<NodeId>* owners_in(const Table& table, RegionId region);
/// The region's seats of a weight above 0, ascending by id.
[[nodiscard]] std::vector<ring::Member> ring_members(const std::map<NodeId, Seat>& seats,
                                                     RegionId region);
/// The first region once `seats` are in force. It changes only if it has no owner among them: then
/// it is the region with the lowest id that has an owner which is not lost.
[[nodiscard]] RegionId first_region_with(const State& state, const std::map<NodeId, Seat>& seats);
/// The table after all staged actions, with these owners.
[[nodiscard]] Table table_after(const State& state, std::vector<NodeId> owners, OtherOwners others);
/// The regions that have internal buckets (View::internal_bucket) while `state.table` changes to
/// `after`. Pass `state.table` if it does not change.
[[nodiscard]] std::vector<RegionId> internal_regions(const State& state, const Table& after);

/// The ring of each region that has owners, at epoch 0.
[[nodiscard]] std::map<RegionId, ring::Ring> all_rings(const Table& table);
/// The preference list of an arc over the regions of `layout` that have a ring.
[[nodiscard]] std::vector<NodeId> list_of(const std::map<RegionId, ring::Ring>& rings,
                                          const Layout& layout, ring::Arc arc);
/// The regional lists of which a preference list is the concatenation. They borrow it.
[[nodiscard]] ListParts by_region(const State& state, std::span<const NodeId> list);

/// The sum over the regions.
[[nodiscard]] unsigned replica_count(const Layout& layout);
/// How many replicas the bucket's keys have in each of its regions that has owners in `table`.
[[nodiscard]] Layout actual_layout(const BucketProperties& bucket, const Table& table);
/// The size of the largest list in which `scope` counts a quorum.
[[nodiscard]] unsigned largest_list(const Layout& layout, Scope scope);
/// "eu:3,us:3".
[[nodiscard]] std::string layout_text(const State& state, const Layout& layout);
/// Does the bucket set `regions`, `scope` or `home`?
[[nodiscard]] bool is_regional(const BucketProperties& bucket);
/// Are all replicas of the bucket in `region`?
[[nodiscard]] bool is_stored_only_in(const State& state, const BucketProperties& bucket,
                                     RegionId region);

/// Gives a bucket that follows the defaults their regions, and leaves any other as it is. Quorums
/// that exceed the replicas are lowered.
void take_default_regions(BucketProperties& bucket, const BucketProperties& defaults);
/// The same for all buckets, after the regions of `state.defaults` have changed.
void spread_default_regions(State& state);

/// The regions in which all members that are not lost are down. Such a region may be running behind
/// a broken link. Empty in a cluster without regions.
[[nodiscard]] std::set<RegionId> unreachable_regions(const State& state,
                                                     const std::function<bool(NodeId)>& is_down);
/// "region us", or "regions us, ap".
[[nodiscard]] std::string regions_title(const State& state, const std::set<RegionId>& regions);

/// Error invalid_argument unless each region of `bucket.regions` has owners that are not lost, also
/// after the running change. Error busy if the layout is new and the cluster has had `layouts_max`.
Status check_layout(const State& state, const BucketProperties& bucket);
/// The shared family of a layout that passed check_layout(), registered if it is new; 0 if the
/// layout is empty.
unsigned assign_layout_family(State& state, const Layout& layout);
/// Error denied, with the command to run, if a bucket names a region without owners in `after`.
Status check_layouts_keep_owners(const State& state, const Table& after);
/// Error denied if `seats` shrink a region to fewer owners than a bucket has replicas there.
Status check_enough_nodes(const State& state, const std::map<NodeId, Seat>& seats);
/// Removes the regions that have no owners from all layouts, and lowers quorums that no longer fit.
/// Buckets keep their families.
void prune_layouts(State& state);

}  // namespace ouro::cluster
