#include "cluster/state/state_view.hpp"

#include "base/feature.hpp"
#include "cluster/state/counter_slots.hpp"
#include "cluster/state/layouts.hpp"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::cluster {

/// The buckets of a state, and their form in a view if none is suspended.
struct BucketSource {
  BucketMap<Bucket> stored;
  BucketProperties defaults;
  BucketMap<BucketProperties> properties;
  ChunkedMap<std::monostate> dropped;
};

namespace {

void update_source(BucketSource& source, const State& state) {
  state.buckets.for_each_difference(source.stored, [&](const std::string& name) {
    const auto at = state.buckets.find(name);
    if (at == state.buckets.end())
      source.properties.erase(name);
    else
      source.properties[name] = bucket(state, name);
    if (at != state.buckets.end() && at->second.dropped)
      source.dropped[name] = {};
    else
      source.dropped.erase(name);
  });
  if (source.defaults != state.defaults)
    for (const auto& entry : source.dropped)
      source.properties[entry.first] = bucket(state, entry.first);
  source.stored = state.buckets;
  source.defaults = state.defaults;
}

// There may be very many buckets, and an epoch changes few.
void add_buckets(ViewParts& parts, const State& state, const View* previous) {
  const auto source = std::make_shared<BucketSource>();
  if (previous != nullptr && previous->parts().bucket_source)
    *source = *previous->parts().bucket_source;
  update_source(*source, state);
  parts.bucket_source = source;
  parts.buckets = source->properties;
  parts.by_defaults = source->dropped;
  const auto suspend = [&](const std::string& name) {
    (parts.buckets[name] = bucket(state, name)).value_max = 0;
    if (!state.buckets.contains(name)) parts.by_defaults[name] = {};
  };
  for (const auto& [name, since] : state.held) suspend(name);
  for (const auto& [name, strong] : state.strong)
    if (strong.phase == StrongPhase::creating) suspend(name);
}

std::map<NodeId, RegionId> former_members(const State& state, const View* previous) {
  if (previous == nullptr) return {};
  std::map<NodeId, RegionId> former = previous->parts().former_members;
  for (const Node& node : previous->nodes())
    if (!state.members.contains(node.id)) former.emplace(node.id, node.region);
  return former;
}

std::shared_ptr<const ClosedBoots> latest_closing(const State& state, const View* previous) {
  const ClosedBoots& closed = state.closing.closed;
  if (closed.at == 0) return nullptr;
  auto known = previous != nullptr ? previous->parts().closed_boots : nullptr;
  return known && known->at == closed.at ? known : std::make_shared<const ClosedBoots>(closed);
}

// Below Feature::arc_holders, nothing records whether a member of weight 0 was down while it was
// drained, so it may hold any arc.
std::map<NodeId, ArcBitmap> leftovers_of(const State& state) {
  std::map<NodeId, ArcBitmap> leftovers;
  for (const auto& [id, member] : state.members)
    if (!member.leftover.empty()) leftovers[id] = member.leftover;
  if (supports(state.feature_level, Feature::arc_holders)) return leftovers;
  for (const auto& [id, place] : state.table.seats)
    if (place.weight == 0) leftovers[id] = ArcBitmap::full(state.arc_count());
  return leftovers;
}

ViewParts parts_without_buckets(const State& state, const View* previous) {
  ViewParts parts{
      state.cluster, state.hash_seed, ring_of(state.table, state.epoch), {}, state.defaults};
  for (const auto& [id, member] : state.members) {
    Node node;
    node.id = id;
    node.name = member.name;
    node.host = member.host;
    node.http_port = member.http_port;
    node.peer_port = member.peer_port;
    node.lost = member.lost;
    if (const Seat* const place = seat(state, id)) {
      node.zone = place->zone;
      node.weight = place->weight;
      node.region = place->region;
      if (place->weight == 0) parts.dataless.insert(id);
    }
    parts.nodes.push_back(std::move(node));
  }
  parts.holders = state.holders;
  parts.leftovers = leftovers_of(state);
  parts.changed_at = state.changed_at;
  parts.feature_level = state.feature_level;
  parts.founding_mark = {state.founding_id, state.requires_founding_mark};
  parts.strong = state.strong;
  parts.restore_locks = state.restore_locks;
  for (const auto& [name, conversion] : state.conversions)
    parts.restore_locks[name] = {RestoreLock{conversion.lock, "", true}};
  parts.retry_fences = state.retry_fences;
  parts.indexes = state.indexes;
  parts.tables = state.tables;
  for (const auto& [id, out] : state.autopilot.out) parts.out.insert(id);
  for (const auto& [id, arcs] : state.autopilot.absent)
    if (!state.members.at(id).lost) parts.absent[id] = arcs;
  parts.forbids_single_copy =
      state.autopilot.enabled && state.autopilot.mark != SingleCopyMark::set;
  parts.counter_slots = current_counter_slots(state);
  parts.former_members = former_members(state, previous);
  parts.region_names = state.regions;
  parts.regions = region_rings(state.table, state.epoch);
  if (state.change) {
    parts.target_regions = region_rings(state.change->target, state.epoch);
    parts.target = ring_of(state.change->target, state.epoch);
    for (const ArcMove& arc : state.change->arcs) parts.phases.push_back(arc.phase);
    parts.bucket_change = state.change->bucket;
  }
  return parts;
}

}  // namespace

View view_of(const State& state, const View* previous) {
  ViewParts parts = parts_without_buckets(state, previous);
  add_buckets(parts, state, previous);
  parts.closed_boots = latest_closing(state, previous);
  return View(std::move(parts), previous);
}

View placement_view(const State& state) {
  ViewParts parts = parts_without_buckets(state, nullptr);
  for (const auto& [name, bucket] : bucket_classes(state))
    if (!bucket.dropped) parts.buckets[name] = bucket.properties;
  return View(std::move(parts));
}

Result<State> found(const Settings& settings) {
  Founding founding;
  founding.cluster = settings.cluster;
  founding.hash_seed = settings.hash_seed;
  founding.arcs = settings.arcs;
  founding.defaults = settings.defaults;
  for (const Node& node : settings.nodes) {
    Founder founder;
    founder.id = node.id;
    founder.member.name = node.name;
    founder.member.host = node.host;
    founder.member.http_port = node.http_port;
    founder.member.peer_port = node.peer_port;
    founder.seat = {node.zone, node.weight};
    if (const auto name = settings.region_names.find(node.region);
        name != settings.region_names.end() && name->second != default_region) {
      founder.region = name->second;
      founding.feature_level = level_of(Feature::regions);
    }
    founding.founders.push_back(std::move(founder));
  }
  for (Founder& founder : founding.founders) founder.member.features.max = founding.feature_level;
  return found(founding);
}

}  // namespace ouro::cluster
